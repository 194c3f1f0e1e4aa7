import { ADDRESS_RULE, type Dialer } from '@quorumlite/transport'
import { DATABASE_NAME_RULE, type OptionRule, type OptionRules, rule } from '@quorumlite/wire'
import type { GatewayArchive } from './api/gateway-archive.ts'

/** Sizes are in bytes, times in milliseconds. docs/http.md says what happens beyond each. */
export interface GatewayLimits {
  /** One request body, except the file of a load. Default: 16 MiB. */
  readonly bodyBytesMax: number
  /**
   * All that clients make the gateway keep: connections, requests, statements, results, unread
   * responses and streams. One principal can use three quarters of it, and all clients without a
   * token one quarter. Default: 192 MiB.
   */
  readonly memoryBytesMax: number
  /** The time in which a body has to arrive; for a loaded file, each chunk. Default: 30 s. */
  readonly bodyTimeoutMs: number
  /** The rows of one response, except that of a cursor. Default: 10 MiB. */
  readonly responseBytesMax: number
  /** The time limit of a statement or an atomic batch. A transaction asks for as much. Default: 30 s. */
  readonly timeoutMs: number
  /** Tokens with open connections to the cluster. The one that was idle longest is closed. Default: 256. */
  readonly tokensMax: number
  /** The time after which a Hrana stream with a transaction or stored SQL expires without a request. Default: 60 s. */
  readonly streamIdleMs: number
  /** The time after which a transaction that holds the writer is rolled back without a request. Default: 10 s. */
  readonly transactionIdleMs: number
  /** Open connections to the gateway's own server. Beyond it, the address that has the most loses one. Default: 4,096. */
  readonly connectionsMax: number
}

export const DEFAULT_LIMITS: GatewayLimits = {
  bodyBytesMax: 16 << 20,
  memoryBytesMax: 192 << 20,
  bodyTimeoutMs: 30_000,
  responseBytesMax: 10 << 20,
  timeoutMs: 30_000,
  tokensMax: 256,
  streamIdleMs: 60_000,
  transactionIdleMs: 10_000,
  connectionsMax: 4096,
}

/** The part of pino's interface that a gateway uses. */
export interface GatewayLogger {
  info(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** What a gateway offers. The same for all ways to start one. */
export interface GatewaySettings {
  /** The database at the root of the gateway. Others are under `/d/NAME/`. Default: `main`. */
  readonly database?: string | undefined
  /** Whether the console is served at `/console/`. It needs a token like any client. Default: true. */
  readonly console?: boolean | undefined
  /** Origins whose pages may send requests, such as `https://app.example.com`, or `*`. Default: none. */
  readonly cors?: readonly string[] | undefined
  /**
   * The URL at which clients reach this gateway and no other. Clients of libSQL send the rest of a
   * transaction there. Set it if several gateways are behind one load balancer. Default: none.
   */
  readonly url?: string | undefined
  /**
   * Whether all requests come through a proxy that appends the address of its client to
   * `X-Forwarded-For`. The budget and audit events then use that address. Default: false.
   */
  readonly trustProxy?: boolean | undefined
  /**
   * The archive of this cluster, from `openArchive`. Tokens with the role `admin` for all databases
   * can then list it, and restore from it. Default: none, or that of the node's option `archive`.
   */
  readonly archive?: GatewayArchive | undefined
  readonly limits?: Partial<GatewayLimits> | undefined
  /** Gets unexpected errors and changes of the certificate; never SQL or tokens. Default: none. */
  readonly logger?: GatewayLogger | undefined
}

export interface GatewayOptions extends GatewaySettings {
  /** Addresses of some nodes, as for `connect`. A function is called for each new token. */
  readonly addresses: readonly string[] | (() => readonly string[])
  /** Makes the transport of a token's client, which the gateway closes. Default: libp2p with a temporary key. */
  readonly createTransport?: (() => Promise<Dialer>) | undefined
}

const ORIGIN_RULE = rule.where(
  "an origin such as https://app.example.com, or '*'",
  (it) => it === '*' || (typeof it === 'string' && URL.canParse(it) && new URL(it).origin === it),
)

export const SETTINGS_RULES: OptionRules<GatewaySettings> = {
  database: DATABASE_NAME_RULE,
  console: rule.boolean,
  trustProxy: rule.boolean,
  cors: rule.array(ORIGIN_RULE),
  url: rule.where(
    'a URL that begins with http:// or https://',
    (it) => typeof it === 'string' && /^https?:\/\//.test(it) && URL.canParse(it),
  ),
  limits: rule.object(
    Object.fromEntries(
      Object.keys(DEFAULT_LIMITS).map((name) => [name, rule.integer(1, 2 ** 31 - 1)]),
    ),
  ),
  archive: rule.withMethods('list', 'restoreInto'),
  logger: rule.withMethods('info', 'error'),
}

const ADDRESSES_RULE: OptionRule = rule.where(
  'an array of addresses such as db-1:4100, or a function that returns one',
  (it) =>
    typeof it === 'function' ||
    (Array.isArray(it) && it.length > 0 && it.every(ADDRESS_RULE.accepts)),
)

export const GATEWAY_RULES: OptionRules<GatewayOptions> = {
  ...SETTINGS_RULES,
  addresses: rule.required(ADDRESSES_RULE),
  createTransport: rule.callback,
}

export function limitsOf({ limits = {} }: GatewaySettings): GatewayLimits {
  const given = Object.entries(limits).filter(([, value]) => value !== undefined)
  return { ...DEFAULT_LIMITS, ...Object.fromEntries(given) }
}

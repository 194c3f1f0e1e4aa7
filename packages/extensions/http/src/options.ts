import { ADDRESS_RULE, type Dialer, KEY_SOURCE_RULE } from '@quorumlite/transport'
import { DATABASE_NAME_RULE, type OptionRule, type OptionRules, rule } from '@quorumlite/wire'
import type { GatewayArchive } from './archive-types.ts'

/**
 * Gateway resource limits. Sizes are in bytes, and durations are in milliseconds. See
 * docs/reference/http-api.md for what happens when each limit is exceeded.
 */
export interface GatewayLimits {
  /** The maximum request body size. It does not apply to database file uploads. Default: 16 MiB. */
  readonly bodyBytesMax: number
  /**
   * The maximum memory that the gateway uses on behalf of clients, for connections, requests,
   * statements, results, unread responses and streams. A single principal can use up to three
   * quarters of this limit, and all unauthenticated clients combined can use one quarter. Default:
   * 192 MiB.
   */
  readonly memoryBytesMax: number
  /**
   * The timeout for receiving a request body. For a database file upload, it applies to each chunk.
   * Default: 30 s.
   */
  readonly bodyTimeoutMs: number
  /**
   * The maximum total size of the rows in one response. It does not apply to rows streamed by a
   * cursor. Default: 10 MiB.
   */
  readonly responseBytesMax: number
  /**
   * The timeout for a statement or an atomic batch. The gateway also requests this timeout from the
   * cluster for transactions. Default: 30 s.
   */
  readonly timeoutMs: number
  /**
   * The maximum number of tokens with open connections to the cluster. At the limit, the gateway
   * closes the connections for the token that has been idle longest. Default: 256.
   */
  readonly tokensMax: number
  /**
   * The idle timeout for a libSQL (Hrana) stream that has an open transaction or stored SQL.
   * Default: 60 s.
   */
  readonly streamIdleMs: number
  /**
   * How long a transaction can be idle while holding the database's write lock before it is rolled
   * back. Default: 10 s.
   */
  readonly transactionIdleMs: number
  /**
   * The maximum number of open connections to the gateway's built-in server. At the limit, the
   * server closes a connection from the client address that has the most. Default: 4,096.
   */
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

/** The subset of the pino logger interface that the gateway uses. */
export interface GatewayLogger {
  info(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** Settings that apply regardless of how the gateway is started. */
export interface GatewaySettings {
  /**
   * In a fleet, the home cluster's addresses. If the gateway's own cluster does not accept a token,
   * for example because the cluster has not joined yet or is drained, the gateway tries the home
   * cluster. Default: the addresses in the node's `fleet` option, if any.
   */
  readonly homeAddresses?: readonly string[] | undefined
  /**
   * The database served at the gateway's root path. Other databases are served under `/d/NAME/`.
   * Default: `main`.
   */
  readonly database?: string | undefined
  /**
   * Whether to serve the web console at `/console/`. Like any other client, the console requires a
   * token. Default: true.
   */
  readonly console?: boolean | undefined
  /**
   * The origins allowed to make cross-origin (CORS) requests, such as `https://app.example.com`, or
   * `*` for any origin. Default: none.
   */
  readonly cors?: readonly string[] | undefined
  /**
   * A URL that always routes to this particular gateway. libSQL clients use it for the remainder of
   * a transaction, and rqlite clients use it for every request after the first. Set it if you run
   * several gateways behind a load balancer, or if a proxy rewrites the Host header. Default: none.
   */
  readonly url?: string | undefined
  /**
   * Set this to true if all requests arrive through a proxy that appends the client's address to
   * `X-Forwarded-For`. That address is then used for resource limits and audit events. Default:
   * false.
   */
  readonly trustProxy?: boolean | undefined
  /**
   * The cluster's archive, as returned by `openArchive`. If set, tokens with the `admin` role on
   * all databases can list and restore archived databases. Default: none.
   */
  readonly archive?: GatewayArchive | undefined
  readonly limits?: Partial<GatewayLimits> | undefined
  /**
   * A logger for unexpected errors and certificate changes. SQL and tokens are never logged.
   * Default: none.
   */
  readonly logger?: GatewayLogger | undefined
}

export interface GatewayOptions extends GatewaySettings {
  /**
   * The addresses of one or more nodes, as in `connect`. If you pass a function, it is called for
   * each new token.
   */
  readonly addresses: readonly string[] | (() => readonly string[])
  /**
   * Creates the transport for the client of each token. The gateway closes it. Default: libp2p with
   * a temporary key.
   *
   * @internal
   */
  readonly createTransport?: (() => Promise<Dialer>) | undefined
}

const ORIGIN_RULE = rule.where(
  "an origin such as https://app.example.com, or '*'",
  (it) => it === '*' || (typeof it === 'string' && URL.canParse(it) && new URL(it).origin === it),
)

export const SETTINGS_RULES: OptionRules<GatewaySettings> = {
  homeAddresses: rule.array(ADDRESS_RULE),
  database: DATABASE_NAME_RULE,
  console: rule.boolean,
  trustProxy: rule.boolean,
  cors: rule.array(ORIGIN_RULE),
  url: rule.where(
    'an http:// or https:// URL',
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
  createTransport: rule.internal(rule.callback),
}

export function limitsOf({ limits = {} }: GatewaySettings): GatewayLimits {
  const given = Object.entries(limits).filter(([, value]) => value !== undefined)
  return { ...DEFAULT_LIMITS, ...Object.fromEntries(given) }
}

/**
 * The certificate and private key for HTTPS, in PEM format. Pass each as a string, as bytes, or as
 * `{ file }`. Files are reloaded every second, so you can renew a certificate without a restart.
 */
export interface TlsOptions {
  /** The server certificate, followed by any intermediate certificates. */
  readonly cert: string | Uint8Array | { readonly file: string }
  readonly key: string | Uint8Array | { readonly file: string }
}

export interface ListenOptions {
  /**
   * The address to listen on: `host:port`, or `:port` for all interfaces. With port 0 the system
   * chooses a port.
   */
  readonly listen: string
  /**
   * The certificate and key for HTTPS. Because requests contain tokens, this is required unless you
   * listen on a loopback address or set `insecure`.
   */
  readonly tls?: TlsOptions | undefined
  /**
   * Allows plain HTTP on any address, for example behind a TLS-terminating proxy. Default: false.
   */
  readonly insecure?: boolean | undefined
}

const TLS_RULE: OptionRule = rule.object<TlsOptions>({
  cert: rule.required(KEY_SOURCE_RULE),
  key: rule.required(KEY_SOURCE_RULE),
})

export const LISTEN_ADDRESS: RegExp = /^(?:\[([\da-f:.]+)\]|([\w.-]*)):(\d{1,5})$/i

export const LISTEN_RULES: OptionRules<ListenOptions> = {
  listen: rule.required(
    rule.where(
      'host:port or :port',
      (it) => typeof it === 'string' && Number(LISTEN_ADDRESS.exec(it)?.[3]) <= 65_535,
    ),
  ),
  tls: TLS_RULE,
  insecure: rule.boolean,
}

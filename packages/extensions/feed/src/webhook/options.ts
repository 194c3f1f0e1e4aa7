import { type OptionRule, type OptionRules, type QuorumliteError, rule } from '@quorumlite/wire'
import type { Cursor } from '../change-types.ts'

export interface WebhookOptions {
  /**
   * The name under which the database stores the webhook's progress: 1 to 64 letters, digits, `.`,
   * `-` or `_`.
   */
  readonly name: string
  /** The URL that receives the POST requests. Redirects are not followed. */
  readonly url: string
  /**
   * The secret that signs the requests: `whsec_` and the base64 of 24 to 64 random bytes. With
   * several secrets, each adds a signature, so that the receiver can change from one to the next.
   */
  readonly secret: string | readonly string[]
  /**
   * Where a new webhook begins: a cursor, `now` (default) or `snapshot`. An existing one continues.
   */
  readonly after?: Cursor | undefined
  /** False: a `reload` is not followed by the rows of its table. Default: true. */
  readonly reloadRows?: boolean | undefined
  /** Further headers, for example `authorization`. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** How long the receiver may take to answer, in milliseconds. Default: 15,000. */
  readonly timeoutMs?: number | undefined
  /**
   * The most bytes in the body of a request. A single larger change is sent alone. Default: 64 KiB.
   */
  readonly bodyBytesMax?: number | undefined
  /**
   * Called with DELIVERY_DELAYED after each failed attempt and when the cursor cannot be stored, and
   * with the error that ends the delivery. Default: the first failure of each message, and the
   * final error, go to `process.emitWarning`.
   */
  readonly onError?: ((error: QuorumliteError) => void) | undefined
  /** Sends the requests, for example through a proxy. Default: the global `fetch`. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /** Ends the delivery at once, also within a request. */
  readonly signal?: AbortSignal | undefined
}

export const BODY_BYTES_MAX: number = 64 << 20

export const WEBHOOK_NAME_RULE: OptionRule = rule.required(
  rule.where(
    '1 to 64 letters, digits, ., - or _',
    (it) => typeof it === 'string' && /^[\w.-]{1,64}$/.test(it),
  ),
)

const hidden = (shown: OptionRule): OptionRule => ({ ...shown, isSecret: true })

export const WEBHOOK_RULES: OptionRules<WebhookOptions> = {
  name: WEBHOOK_NAME_RULE,
  url: hidden(
    rule.required(
      rule.where('a URL that begins with https:// or http://, without a password', isUrl),
    ),
  ),
  secret: hidden(
    rule.required(
      rule.where(
        'whsec_ and the base64 of 24 to 64 bytes, as from `echo whsec_$(openssl rand -base64 32)`',
        (it) => [it].flat().length > 0 && [it].flat().every(isSecret),
      ),
    ),
  ),
  after: rule.text,
  reloadRows: rule.boolean,
  headers: hidden(rule.where('an object with the names and values of headers', areHeaders)),
  timeoutMs: rule.integer(1, 600_000),
  bodyBytesMax: rule.integer(1024, BODY_BYTES_MAX),
  onError: rule.callback,
  fetch: rule.callback,
  signal: rule.signal,
}

function isUrl(value: unknown): boolean {
  if (typeof value !== 'string' || !URL.canParse(value)) return false
  const { protocol, username, password } = new URL(value)
  return /^https?:$/.test(protocol) && username === '' && password === ''
}

function isSecret(value: unknown): boolean {
  return typeof value === 'string' && /^whsec_[A-Za-z\d+/]{32,86}={0,2}$/.test(value)
}

function areHeaders(value: unknown): boolean {
  try {
    return rule.anyObject.accepts(value) && !!new Headers(value as Record<string, string>)
  } catch {
    return false
  }
}

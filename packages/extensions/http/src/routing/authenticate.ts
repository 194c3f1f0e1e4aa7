import type { QuorumliteError } from '@quorumlite/wire'
import type { MiddlewareHandler } from 'hono'
import { BodyReader } from './body-reader.ts'
import { ONCE_HEADER, refuseRepeat } from './refuse-repeats.ts'
import type { GatewayEnv } from './route-context.ts'
import { endsClient, HttpError } from '../exchange/http-error.ts'
import type { GatewayLimits } from '../options.ts'
import type { Exchange } from '../exchange/exchange.ts'
import type { TokenClient } from '../auth/token-client.ts'
import type { TokenClientPool } from '../auth/token-client-pool.ts'

/**
 * Creates the middleware that authenticates a request and attaches the cluster client of its token.
 * No byte of the body is read before that.
 */
export function createAuthentication(
  clients: TokenClientPool,
  limits: GatewayLimits,
): MiddlewareHandler<GatewayEnv> {
  return async (c, next) => {
    const { incoming, exchange } = c.env
    const header = incoming ? incoming.headers.authorization : c.req.header('authorization')
    const { user, token } = parseAuthorization(header)
    const caller = await logIn(clients, token, exchange)
    const id = incoming ? incoming.headers[ONCE_HEADER] : c.req.header(ONCE_HEADER)
    if (id) {
      refuseRepeat(caller, String(id))
      if (c.req.method !== 'GET') c.set('onceId', String(id))
    }
    c.set('client', caller.clientFor(exchange.address))
    c.set('caller', caller)
    c.set('user', user)
    c.set('body', new BodyReader(c.req.raw, incoming, limits, exchange))
    await next()
    if (endsClient(c.error)) caller.end(c.error as QuorumliteError)
  }
}

/**
 * Returns the client of a token. Until it ends, `exchange` is then charged to the token's principal,
 * and revoked with the token.
 *
 * @throws the errors of `TokenClientPool.login` and `Exchange.hold`
 */
export async function logIn(
  clients: TokenClientPool,
  token: string,
  exchange: Exchange,
): Promise<TokenClient> {
  const caller = clients.find(token) ?? (await clients.login(token, exchange))
  caller.addUser(exchange)
  exchange.onEnd(() => caller.removeUser(exchange))
  const entering = caller.followFleet()
  if (entering) await entering
  if (caller.verification) await caller.verification
  if (caller.endedBy) throw caller.endedBy
  exchange.logIn(caller.principal)
  // Holding 0 bytes refuses the request if its principal has used up its memory.
  exchange.hold(0)
  return caller
}

function parseAuthorization(header = ''): { user: string; token: string } {
  const space = header.indexOf(' ')
  const scheme = header.slice(0, Math.max(space, 0)).toLowerCase()
  const value = header.slice(space + 1).trim()
  if (scheme === 'bearer') return { user: '', token: value }
  if (scheme === 'basic') {
    const pair = Buffer.from(value, 'base64').toString()
    // The token is trimmed, because the driver ignores white space around it. Otherwise each
    // spelling of one token would get limits of its own.
    const colon = pair.indexOf(':')
    return { user: pair.slice(0, Math.max(colon, 0)), token: pair.slice(colon + 1).trim() }
  }
  throw new HttpError(
    401,
    'AUTHENTICATION_FAILED',
    'missing authentication token',
    'Send an "Authorization: Bearer TOKEN" header, or use Basic authentication with the token as the password.',
  )
}

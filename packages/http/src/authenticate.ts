import { QuorumliteError } from '@quorumlite/wire'
import type { MiddlewareHandler } from 'hono'
import { type BodyAccount, BodyReader } from './body-reader.ts'
import type { GatewayEnv } from './context.ts'
import { HttpError } from './http-error.ts'
import type { GatewayLimits } from './options.ts'
import { type TokenClients, tooMany } from './token-clients.ts'

/** Gives a request the client of its token. No byte of the body is read before that. */
export function createAuthentication(
  clients: TokenClients,
  limits: GatewayLimits,
  trustsProxy: boolean,
): MiddlewareHandler<GatewayEnv> {
  const bodies: BodyAccount = { bodyBytes: 0 }
  return async (c, next) => {
    const { incoming } = c.env
    const header = incoming ? incoming.headers.authorization : c.req.header('authorization')
    const { user, token } = parseAuthorization(header)
    // Earlier entries are those that the client has sent.
    const forwarded = trustsProxy && c.req.header('x-forwarded-for')?.split(',').at(-1)?.trim()
    const address = forwarded || (incoming?.socket.remoteAddress ?? '')
    const entry = clients.acquire(token) ?? (await clients.login(token, address))
    const body = new BodyReader(c.req.raw, incoming, limits, bodies, entry)
    c.set('client', entry.client)
    c.set('caller', entry)
    c.set('user', user)
    c.set('body', body)
    try {
      // A client may send any number of requests on one connection before it reads a response.
      if (entry.users > limits.connectionsMax + limits.streamsPerTokenMax)
        throw tooMany('the token has too many unanswered requests (limit connectionsMax)')
      await next()
    } finally {
      body.release()
      clients.release(entry)
    }
    if (endsClient(c.error)) clients.discard(entry)
  }
}

/** Whether the client that has thrown this error can never connect again. */
export function endsClient(error: unknown): boolean {
  if (!(error instanceof QuorumliteError) || error.retryable) return false
  return ['AUTHENTICATION_FAILED', 'WRONG_CLUSTER', 'WRONG_TIMELINE'].includes(error.code)
}

function parseAuthorization(header = ''): { user: string; token: string } {
  const space = header.indexOf(' ')
  const scheme = header.slice(0, Math.max(space, 0)).toLowerCase()
  const value = header.slice(space + 1).trim()
  if (scheme === 'bearer') return { user: '', token: value }
  if (scheme === 'basic') {
    const pair = Buffer.from(value, 'base64').toString()
    // The driver ignores white space around a token, and each spelling would get limits of its own.
    const colon = pair.indexOf(':')
    return { user: pair.slice(0, Math.max(colon, 0)), token: pair.slice(colon + 1).trim() }
  }
  throw new HttpError(
    401,
    'AUTHENTICATION_FAILED',
    'the request has no token',
    'Send the header "Authorization: Bearer TOKEN", or the token as the password of Basic authentication.',
  )
}

// The types and helpers that all routes of a gateway share.

import type { HttpBindings } from '@hono/node-server'
import type { Client } from '@quorumlite/client'
import type { Budget } from '@quorumlite/runtime'
import { checkDatabaseName } from '@quorumlite/wire'
import type { Context, MiddlewareHandler } from 'hono'
import type { BodyReader } from './body-reader.ts'
import { refuseRepeatInCluster } from './refuse-repeats.ts'
import type { Exchange } from '../exchange/exchange.ts'
import type { GatewayLimits, GatewayOptions } from '../options.ts'
import type { TokenClient } from '../auth/token-client.ts'

/**
 * Hono's environment for a request. `authenticate` sets the variables. Node's bindings (`incoming`,
 * `outgoing`) are missing if the request came through `gateway.fetch()`.
 */
export interface GatewayEnv {
  Bindings: Partial<HttpBindings> & { readonly exchange: Exchange }
  Variables: {
    /**
     * The cluster client with the permissions of the request's token. It returns integers as bigints
     * only where a call asks for that. All requests with that token share it, so never change a
     * setting on it.
     */
    client: Client
    /** The user of Basic authentication; otherwise empty. */
    user: string
    body: BodyReader
    /** The entry of the token in the cache of clients. */
    caller: TokenClient
    /** The ID of a request that must not run twice. */
    onceId: string | undefined
  }
}

export type RequestContext = Context<GatewayEnv>

export interface GatewayContext {
  readonly options: GatewayOptions
  readonly limits: GatewayLimits
  /** The name of the default database. */
  readonly database: string
  /** Refuses a request without a token that the cluster accepts. */
  readonly authenticate: MiddlewareHandler<GatewayEnv>
  /** Authenticates a WebSocket, whose token is in its first message. */
  readonly logIn: (token: string, exchange: Exchange) => Promise<TokenClient>
  readonly budget: Budget
  /**
   * Aborted when the server shuts down and waits for the requests in progress. Endless responses,
   * such as event streams, must stop then.
   */
  readonly draining: AbortSignal
  /** Aborted when the gateway begins to close. */
  readonly closing: AbortSignal
}

/**
 * Returns the name of the request's database: from the path, else from the user name of Basic
 * authentication (because some clients discard the path), else the default database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function databaseOf(c: RequestContext, { database }: GatewayContext): string {
  const name = c.req.param('database') ?? (c.get('user') || database)
  checkDatabaseName(name)
  return name
}

/**
 * Checks that the token has `role` for the request's database, and returns the name of that
 * database. A route that runs SQL calls this once, before it reads the body.
 *
 * @throws the errors of `databaseOf`, `TokenClient.authorize` and `refuseRepeatInCluster`
 */
export async function authorizedDatabase(
  c: RequestContext,
  context: GatewayContext,
  role: 'read' | 'write',
): Promise<string> {
  const database = databaseOf(c, context)
  await c.var.caller.authorize(c.env.exchange, { role, database })
  const id = c.get('onceId')
  if (id) await refuseRepeatInCluster(c.get('client'), database, id, c.env.exchange.signal)
  return database
}

// What the routes of a gateway share.

import type { HttpBindings } from '@hono/node-server'
import type { Client } from '@quorumlite/client'
import { type AccessRole, checkDatabaseName } from '@quorumlite/wire'
import type { Context, MiddlewareHandler } from 'hono'
import type { BodyReader } from './body-reader.ts'
import type { Budget } from './budget/budget.ts'
import type { Exchange } from './exchange.ts'
import type { GatewayLimits, GatewayOptions } from './options.ts'
import type { TokenClient } from './token-client.ts'

/** The variables are set by `authenticate`. The bindings of Node are missing in `gateway.fetch()`. */
export interface GatewayEnv {
  Bindings: Partial<HttpBindings> & { readonly exchange: Exchange }
  Variables: {
    /**
     * Has the rights of the request's token, and returns integers as bigints only where a call asks
     * for it. All requests with that token share it: never change a setting on it.
     */
    client: Client
    /** The user of Basic authentication; otherwise empty. */
    user: string
    body: BodyReader
    /** The entry of the token in the cache of clients. */
    caller: TokenClient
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
  readonly budget: Budget
  /** Aborted when its server waits for the requests in progress. Responses that have no end must stop then. */
  readonly draining: AbortSignal
  /** Aborted when the gateway begins to close. */
  readonly closing: AbortSignal
}

/** From the path, or else from the user of Basic authentication: some clients discard a path. @throws QuorumliteError INVALID_NAME */
export function databaseOf(c: RequestContext, { database }: GatewayContext): string {
  const name = c.req.param('database') ?? (c.get('user') || database)
  checkDatabaseName(name)
  return name
}

/**
 * For a route that runs SQL: returns the name of its database, if the token has this role for it.
 * To be called before the body is read.
 *
 * @throws as `databaseOf` and `TokenClient.authorize`
 */
export async function authorizedDatabase(
  c: RequestContext,
  context: GatewayContext,
  role: Exclude<AccessRole, 'admin'>,
): Promise<string> {
  const database = databaseOf(c, context)
  await c.var.caller.authorize(c.env.exchange, { role, database })
  return database
}

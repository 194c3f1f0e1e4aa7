// Defines one endpoint of the management API under `/api`, from a description and a handler. The
// description drives authorization, validation and the OpenAPI document.

import type { Client, OperationOptions } from '@quorumlite/client'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { ALL_DATABASES, checkDatabaseName } from '@quorumlite/wire'
import * as v from 'valibot'
import { fleetOf } from '../auth/fleet.ts'
import type { Permission } from '../auth/token-client.ts'
import type { BodyReader } from '../routing/body-reader.ts'
import { checkQuery } from '../routing/check-query.ts'
import { refuseRepeatInCluster } from '../routing/refuse-repeats.ts'
import type { GatewayContext, RequestContext } from '../routing/route-context.ts'
import type { Exchange } from '../exchange/exchange.ts'
import { badRequest } from '../exchange/http-error.ts'
import { validate } from '../json/validate.ts'
import { JSON_TYPE, toBodyStream } from '../routing/respond.ts'
import { type OpenEvents, respondEvents } from './server-sent-events.ts'

/**
 * The media type of an SQLite file. In a `Description`, it takes the place of a schema for a body
 * or a result that is such a file.
 */
export const FILE = 'application/vnd.sqlite3'
export const CSV = 'text/csv'

type Schema = v.GenericSchema<unknown, unknown>
export type QuerySchema = v.ObjectSchema<v.ObjectEntries, undefined>

type AnyResult = Schema | typeof FILE | Events

/**
 * As the `result` of a `Description`, declares a stream of server-sent events whose data has this
 * schema.
 */
export interface Events {
  readonly events: Schema
}

/**
 * Describes an endpoint for the OpenAPI document. The same schemas validate its requests and give
 * its responses their types.
 */
export interface Description<Body = Schema, Query = QuerySchema, Result = AnyResult> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** The path below `/api`, with `:name` for a variable segment. */
  readonly path: string
  readonly operationId: string
  readonly summary: string
  /** The role that the token needs, as text for the OpenAPI document. */
  readonly needs: string
  /**
   * Set if the role `read` is enough: for the database in the path, or without one for all.
   * Otherwise the gateway reads a JSON body only if the token has `admin` for all databases.
   */
  readonly isForReaders?: boolean
  /** Set if it concerns the members of one cluster. It then has the query parameter `cluster`. */
  readonly isOfCluster?: boolean
  readonly query?: Query
  readonly body?: Body | typeof FILE | typeof CSV
  readonly result: Result
}

export interface Endpoint extends Description {
  answer(c: RequestContext, context: GatewayContext): Promise<Response>
}

export interface Call<Body, Query> {
  /** `client` and `cluster` both have the permissions of the request's token. */
  readonly client: Client
  readonly cluster: Cluster
  /**
   * Aborts when the HTTP client has disconnected. Pass it to reads, and to other work whose outcome
   * nobody would learn after that.
   */
  readonly signal: AbortSignal
  readonly timeLimit: OperationOptions
  /** Checks a permission before the body is read. */
  readonly authorize: (permission: Permission) => Promise<void> | undefined
  readonly param: (name: string) => string
  readonly header: (name: string) => string | undefined
  readonly query: Query
  readonly body: Body
  readonly file: BodyReader
  readonly exchange: Exchange
  readonly toBodyStream: (chunks: AsyncIterator<Uint8Array, void>) => ReadableStream<Uint8Array>
  readonly respondEvents: (open: OpenEvents) => Promise<Response>
  readonly gateway: GatewayContext
}

type Output<Result> = Result extends Schema ? v.InferOutput<Result> : Response

export function endpoint<
  Result extends AnyResult,
  Body extends Schema = v.UndefinedSchema<undefined>,
  Query extends QuerySchema = v.ObjectSchema<Record<never, never>, undefined>,
>(
  description: Description<Body, Query, Result>,
  handle: (call: Call<v.InferOutput<Body>, v.InferOutput<Query>>) => Promise<Output<Result>>,
): Endpoint {
  const { body, query = v.object({}) } = description
  const withCluster =
    description.isOfCluster && v.object({ ...query.entries, ...CLUSTER_QUERY.entries })
  const answer: Endpoint['answer'] = async (c, gateway) => {
    const { exchange } = c.env
    if (description.isForReaders) {
      const database = c.req.param('database')
      if (database !== undefined) checkDatabaseName(database)
      await c.var.caller.authorize(exchange, { role: 'read', database: database ?? ALL_DATABASES })
    } else if (typeof body === 'object')
      await c.var.caller.authorize(exchange, { role: 'admin', database: ALL_DATABASES })
    checkQuery(c, Object.keys((withCluster || query).entries))
    const parsedQuery = validate(query, c.req.query())
    const { signal } = c.req.raw
    const id = c.get('onceId')
    // Requests that concern the members are idempotent, and some have to work without a leader.
    if (id && !description.isOfCluster) {
      const database = body === CSV ? c.req.param('database') : undefined
      if (database !== undefined) checkDatabaseName(database)
      await refuseRepeatInCluster(c.var.client, database, id, signal)
    }
    const name = description.isOfCluster && c.req.query('cluster')
    const client = name ? await fleetOf(c.var.client).cluster(name, { signal }) : c.var.client
    const result = await handle({
      client,
      cluster: clusterOf(client),
      signal,
      timeLimit: { timeoutMs: gateway.limits.timeoutMs },
      authorize: (permission) => c.var.caller.authorize(exchange, permission),
      param: (name) => c.req.param(name)!,
      header: (name) => c.req.header(name),
      query: parsedQuery,
      body: typeof body === 'object' ? await c.var.body.json(body) : undefined,
      file: c.var.body,
      exchange,
      toBodyStream: (chunks) => toBodyStream(c, chunks),
      respondEvents: (open) => respondEvents(c, gateway, open),
      gateway,
    })
    if (result instanceof Response) return result
    if (exchange.isDue) await exchange.nextQuantum()
    const text = JSON.stringify(result)
    // The text counts twice, because a `Response` copies it. Only GET requests are charged: the
    // others have had their effect already, and must not be refused now.
    if (description.method === 'GET') exchange.hold(2 * text.length)
    return c.body(text, 200, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
  }
  return { ...description, ...(withCluster && { query: withCluster }), answer }
}

const CLUSTER_QUERY = v.object({
  cluster: described(
    v.optional(v.string()),
    'In a fleet, the cluster that the request applies to. Defaults to the cluster returned by `/me`.',
  ),
})

export function described<S extends Schema>(schema: S, text: string) {
  return v.pipe(schema, v.description(text))
}

export const Done = v.object({})
export const Time = v.pipe(v.string(), v.isoTimestamp())
export const Count = v.pipe(v.number(), v.integer())

export function toTime(time: Date | number): string {
  return new Date(time).toISOString()
}

/**
 * Parses a time that has passed the schema `Time`. That schema accepts some times that `Date` does
 * not, such as an offset without minutes; these get status 400.
 */
export function toDate(time: string): Date {
  const date = new Date(time)
  if (Number.isNaN(date.getTime()))
    throw badRequest('invalid timestamp: expected a value such as 2026-11-02T14:05:00Z')
  return date
}

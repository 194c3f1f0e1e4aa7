import type { Client, OperationOptions } from '@quorumlite/client'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { ALL_DATABASES, checkDatabaseName } from '@quorumlite/wire'
import * as v from 'valibot'
import type { BodyReader } from '../body-reader.ts'
import type { GatewayContext, RequestContext } from '../context.ts'
import type { Exchange } from '../exchange.ts'
import { badRequest } from '../http-error.ts'
import { validate } from '../json/validate.ts'
import { JSON_TYPE, toBodyStream } from '../respond.ts'
import { type OpenEvents, respondEvents } from './event-stream.ts'

/** Stands for a body that is an SQLite file. */
export const FILE = 'application/vnd.sqlite3'

type Schema = v.GenericSchema<unknown, unknown>
export type QuerySchema = v.ObjectSchema<v.ObjectEntries, undefined>

type AnyResult = Schema | typeof FILE | Events

/** Stands for a stream of server-sent events, with the schema of their data. */
export interface Events {
  readonly events: Schema
}

/** What OpenAPI says of an endpoint. The same schemas check its requests and type its responses. */
export interface Description<Body = Schema, Query = QuerySchema, Result = AnyResult> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** Below `/api`, with `:name` for a variable segment. */
  readonly path: string
  readonly operationId: string
  readonly summary: string
  /** The role that the token needs. */
  readonly needs: string
  /**
   * Set if `read` for the database in the path is enough. Otherwise a body in JSON is only read for
   * `admin` of all databases.
   */
  readonly isForReaders?: boolean
  readonly query?: Query
  readonly body?: Body | typeof FILE
  readonly result: Result
}

export interface Endpoint extends Description {
  answer(c: RequestContext, context: GatewayContext): Promise<Response>
}

export interface Call<Body, Query> {
  /** Both have the rights of the request's token. */
  readonly client: Client
  readonly cluster: Cluster
  /** For reads, and for work whose end nobody else would learn. It aborts when the caller has gone. */
  readonly signal: AbortSignal
  readonly timeLimit: OperationOptions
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
  const answer: Endpoint['answer'] = async (c, gateway) => {
    const { exchange } = c.env
    if (description.isForReaders) {
      const database = c.req.param('database')!
      checkDatabaseName(database)
      await c.var.caller.authorize(exchange, { role: 'read', database })
    } else if (typeof body === 'object')
      await c.var.caller.authorize(exchange, { role: 'admin', database: ALL_DATABASES })
    const parsedQuery = validate(query, c.req.query())
    const result = await handle({
      client: c.var.client,
      cluster: clusterOf(c.var.client),
      signal: c.req.raw.signal,
      timeLimit: { timeoutMs: gateway.limits.timeoutMs },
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
    if (exchange.isDue) await exchange.turn()
    const text = JSON.stringify(result)
    // A `Response` makes a copy. Only a request without an effect can still be refused.
    if (description.method === 'GET') exchange.hold(2 * text.length)
    return c.body(text, 200, { 'content-type': JSON_TYPE, 'cache-control': 'no-store' })
  }
  return { ...description, answer }
}

export function described<S extends Schema>(schema: S, text: string) {
  return v.pipe(schema, v.description(text))
}

export const Done = v.object({})
export const Time = v.pipe(v.string(), v.isoTimestamp())
export const Count = v.pipe(v.number(), v.integer())

export function toTime(time: Date | number): string {
  return new Date(time).toISOString()
}

/** The schema accepts some times that `Date` does not, such as an offset without minutes. */
export function toDate(time: string): Date {
  const date = new Date(time)
  if (Number.isNaN(date.getTime())) throw badRequest('a time is like 2026-11-02T14:05:00Z')
  return date
}

import type { Client, OperationOptions } from '@quorumlite/client'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import * as v from 'valibot'
import type { BodyReader } from '../body-reader.ts'
import type { GatewayContext, RequestContext } from '../context.ts'
import { badRequest } from '../http-error.ts'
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
    const parsed = v.safeParse(query, c.req.query())
    if (!parsed.success) {
      const [issue] = parsed.issues
      throw badRequest(`${v.getDotPath(issue)}: ${issue.message}`.slice(0, 500))
    }
    const result = await handle({
      client: c.var.client,
      cluster: clusterOf(c.var.client),
      signal: c.req.raw.signal,
      timeLimit: { timeoutMs: gateway.limits.timeoutMs },
      param: (name) => c.req.param(name)!,
      header: (name) => c.req.header(name),
      query: parsed.output,
      body: typeof body === 'object' ? await c.var.body.json(body) : undefined,
      file: c.var.body,
      respondEvents: (open) => respondEvents(c, gateway, open),
      gateway,
    })
    return result instanceof Response
      ? result
      : c.json(result as object, 200, { 'cache-control': 'no-store' })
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

import { Hono } from 'hono'
import {
  authorizedDatabase,
  type GatewayContext,
  type GatewayEnv,
  type RequestContext,
} from '../route-context.ts'
import { respondChunks, respondPieces } from '../exchange/respond.ts'
import { RequestScope } from '../sql/request-scope.ts'
import type { Step } from '../sql/step-runner.ts'
import { Batons, type Owner } from './batons.ts'
import { Cursor } from './cursor.ts'
import { CURSOR_BODY, PIPELINE_BODY } from './messages.ts'
import { Pipeline } from './pipeline.ts'
import type { Stream } from './stream.ts'

/**
 * Creates the routes of Hrana, the protocol of libSQL, over HTTP. Version 3 only adds to version 2,
 * so the pipelines of both versions accept the same requests.
 */
export function createHranaRoutes(context: GatewayContext): Hono<GatewayEnv> {
  const { authenticate } = context
  const endpoints = new HranaEndpoints(context)
  return (
    new Hono<GatewayEnv>()
      // Clients request these paths to learn whether a version is supported.
      .on('GET', ['/v2', '/v3'], (c) => c.body(null, 200))
      .on('POST', ['/v2/pipeline', '/v3/pipeline'], authenticate, (c) => endpoints.pipeline(c))
      .post('/v3/cursor', authenticate, (c) => endpoints.cursor(c))
  )
}

/** One HTTP request on a Hrana stream. */
interface Turn {
  readonly stream: Stream
  readonly scope: RequestScope
  /** Reserves the memory that the stream may keep after these steps. Call it before they run. */
  prepare(steps: readonly Step[]): void
  /**
   * Keeps the stream for its next request, after the steps have run. Returns the JSON fields
   * `baton` and `base_url`, without braces.
   */
  keepStream(): string
}

class HranaEndpoints {
  readonly #context: GatewayContext
  readonly #batons: Batons

  constructor(context: GatewayContext) {
    this.#context = context
    this.#batons = new Batons(context.limits, context.budget, context.closing)
  }

  async pipeline(c: RequestContext): Promise<Response> {
    const database = await authorizedDatabase(c, this.#context, 'read')
    const { baton, requests } = await c.get('body').json(PIPELINE_BODY)
    return this.#withStream(c, database, baton, async (turn) => {
      const pipeline = await c.env.exchange.run(Pipeline.plan(requests, turn.stream, turn.scope))
      if (!pipeline.closesStream) turn.prepare(pipeline.steps)
      await pipeline.run(turn.scope)
      const next = pipeline.closesStream ? '"baton":null,"base_url":null' : turn.keepStream()
      return respondPieces(c, pipeline.encode(next))
    })
  }

  async cursor(c: RequestContext): Promise<Response> {
    const database = await authorizedDatabase(c, this.#context, 'read')
    const { baton, batch } = await c.get('body').json(CURSOR_BODY)
    return this.#withStream(c, database, baton, async (turn) => {
      const steps = await c.env.exchange.run(turn.stream.toSteps(batch, turn.scope))
      turn.prepare(steps)
      const cursor = new Cursor(steps, turn.stream.session, turn.scope)
      await cursor.start()
      return respondChunks(c, `{${turn.keepStream()}}\n`, cursor.lines())
    })
  }

  /**
   * Calls `work` with the stream of `baton`. Afterwards it closes the stream, unless the client
   * gets a baton to continue it.
   */
  async #withStream(
    c: RequestContext,
    database: string,
    baton: string | null | undefined,
    work: (turn: Turn) => Promise<Response>,
  ): Promise<Response> {
    const { exchange } = c.env
    const owner: Owner = { caller: c.get('caller'), database }
    const stream = this.#batons.take(baton, owner, exchange)
    const scope = new RequestScope(exchange, this.#context.limits)
    let next: string | undefined
    const prepare = (steps: readonly Step[]): void => {
      const bytes = stream.prepare(steps)
      if (bytes > 0) this.#batons.reserve(stream, bytes, owner, exchange)
    }
    const keepStream = (): string => {
      const kept = this.#batons.keep(stream, owner)
      next = kept.baton
      return `"baton":"${next}","base_url":${kept.isLocal ? this.#baseUrlOf(owner) : 'null'}`
    }
    let isAnswered = false
    try {
      const response = await work({ stream, scope, prepare, keepStream })
      isAnswered = !scope.signal.aborted
      return response
    } finally {
      if (next === undefined) this.#batons.close(stream, owner)
      else if (!isAnswered) this.#batons.discard(next)
    }
  }

  #baseUrlOf({ database }: Owner): string {
    const { url } = this.#context.options
    return JSON.stringify(url ? `${url.replace(/\/$/, '')}/d/${database}/` : null)
  }
}

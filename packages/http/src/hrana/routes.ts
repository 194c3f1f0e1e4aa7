import { Hono } from 'hono'
import {
  databaseOf,
  type GatewayContext,
  type GatewayEnv,
  type RequestContext,
} from '../context.ts'
import { respondChunks, respondJson } from '../respond.ts'
import { RequestScope } from '../sql/request-scope.ts'
import type { Step } from '../sql/step-runner.ts'
import { Batons, type Owner } from './batons.ts'
import { Cursor } from './cursor.ts'
import { CURSOR_BODY, PIPELINE_BODY } from './messages.ts'
import { Pipeline } from './pipeline.ts'
import type { Stream } from './stream.ts'

/** Hrana, the protocol of libSQL, over HTTP. Version 3 only adds to version 2, so both get all of it. */
export function createHranaRoutes(context: GatewayContext): Hono<GatewayEnv> {
  const { authenticate } = context
  const endpoints = new HranaEndpoints(context)
  return (
    new Hono<GatewayEnv>()
      // Clients ask these whether a version is supported.
      .on('GET', ['/v2', '/v3'], (c) => c.body(null, 200))
      .on('POST', ['/v2/pipeline', '/v3/pipeline'], authenticate, (c) => endpoints.pipeline(c))
      .post('/v3/cursor', authenticate, (c) => endpoints.cursor(c))
  )
}

/** One request on a stream. */
interface Turn {
  readonly stream: Stream
  readonly scope: RequestScope
  /** Before the statements run. */
  prepare(steps: readonly Step[]): void
  /** After them. Returns the fields `baton` and `base_url`, without braces. */
  keepStream(): string
}

class HranaEndpoints {
  readonly #context: GatewayContext
  readonly #batons: Batons

  constructor(context: GatewayContext) {
    this.#context = context
    this.#batons = new Batons(context.limits, context.closing)
  }

  async pipeline(c: RequestContext): Promise<Response> {
    const { baton, requests } = await c.get('body').json(PIPELINE_BODY)
    return this.#withStream(c, baton, async (turn) => {
      const pipeline = new Pipeline(requests, turn.stream, turn.scope)
      if (!pipeline.closesStream) turn.prepare(pipeline.steps)
      const results = await pipeline.run(turn.scope)
      const next = pipeline.closesStream ? '"baton":null,"base_url":null' : turn.keepStream()
      return respondJson(c, `{${next},"results":${results}}`, turn.scope.hasWritten)
    })
  }

  async cursor(c: RequestContext): Promise<Response> {
    const { baton, batch } = await c.get('body').json(CURSOR_BODY)
    return this.#withStream(c, baton, async (turn) => {
      const steps = turn.stream.toSteps(batch, turn.scope)
      turn.prepare(steps)
      const cursor = new Cursor(steps, turn.stream.session, turn.scope)
      await cursor.start()
      return respondChunks(c, `{${turn.keepStream()}}\n`, cursor.lines(), turn.scope.hasWritten)
    })
  }

  /** Closes the stream, unless its client gets the next baton. */
  async #withStream(
    c: RequestContext,
    baton: string | null | undefined,
    work: (turn: Turn) => Promise<Response>,
  ): Promise<Response> {
    const { limits } = this.#context
    const owner: Owner = { caller: c.get('caller'), database: databaseOf(c, this.#context) }
    const stream = this.#batons.take(baton, owner)
    const scope = new RequestScope(c, limits)
    stream.startRequest(limits.bodyBytesMax)
    let next: string | undefined
    const prepare = (steps: readonly Step[]): void => {
      const begins = steps.some(
        ({ parsed }) => parsed.kind === 'begin' || parsed.kind === 'savepoint',
      )
      if (begins || stream.hasStoredSql) this.#batons.reserve(stream, owner)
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

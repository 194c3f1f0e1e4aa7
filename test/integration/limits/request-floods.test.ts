// Virtual time stands still while code runs. So each response to the flood costs the leader some time
// here, in which its timers do not fire, as with a busy thread.

import type { ClientRequestBody } from '@quorumlite/wire'
import type { Clock, Timer } from '@quorumlite/runtime'
import { expect, test, vi } from 'vitest'
import { ResponseStream } from '../../../packages/core/node/src/server/responder.ts'
import { query } from '../../support/raw-client.ts'
import { createStoppableClock, type StoppableClock } from '../../support/stoppable-clock.ts'
import { startTenants } from '../access/tenants.ts'

/** What a list of 2,000 databases takes, roughly. */
const RESPONSE_MS = 4
const STREAMS = 4
const REQUESTS_PER_STREAM = 150

class BusyThread {
  readonly clock: StoppableClock
  readonly #inner: Clock
  #busyUntilMs = 0

  constructor(inner: Clock) {
    this.#inner = inner
    this.clock = createStoppableClock({
      nowMs: () => inner.nowMs() + this.leftMs,
      wallMs: () => inner.wallMs(),
      setTimer: (delayMs, run) => this.#whenFree((due) => inner.setTimer(delayMs, due), run),
      setImmediate: (run) => this.#whenFree((due) => inner.setImmediate(due), run),
    })
  }

  get leftMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#inner.nowMs())
  }

  spend(ms: number): void {
    this.#busyUntilMs = this.#inner.nowMs() + this.leftMs + ms
  }

  /** Callbacks that have waited run in their order, as in one turn of the event loop. */
  #whenFree(schedule: (due: () => void) => Timer, run: () => void): Timer {
    let timer = schedule(() => {
      if (this.leftMs > 0) timer = this.#inner.setTimer(this.leftMs, run)
      else run()
    })
    return { cancel: () => timer.cancel() }
  }
}

const READ = { database: 'shop', consistency: 'linearizable', stalenessMaxMs: 0 } as const
const FLOODS: Record<string, ClientRequestBody> = {
  listDatabases: { kind: 'listDatabases', value: {} },
  listAccess: { kind: 'listAccess', value: {} },
  status: { kind: 'status', value: {} },
  'brief status': { kind: 'status', value: { withoutDatabases: true } },
  activity: { kind: 'activity', value: {} },
  statements: { kind: 'statements', value: { database: '', sort: 'total' } },
  metrics: { kind: 'metrics', value: {} },
  'query of a missing database': query('select 1', { database: 'none' }),
  'begin in a missing database': {
    kind: 'begin',
    value: { ...READ, database: 'none', readOnly: true },
  },
  'denied request': {
    kind: 'join',
    value: { addresses: [], name: '', storageId: '', entry: '', staysLearner: false },
  },
}

test('no flood of requests delays the heartbeats of the leader, or another client', async () => {
  let thread!: BusyThread
  const { cluster, run, root, tokenFor, openRaw } = await startTenants({
    machineClock: (clock, i) =>
      i === 0 ? (thread = new BusyThread(clock)).clock : createStoppableClock(clock),
  })
  const token = await tokenFor('flood', 'admin', '*')
  const streams = []
  for (let i = 0; i < STREAMS; i++) streams.push(await openRaw(token))
  const { term } = cluster.node(0).server.replica.raft

  let longestMs = 0
  const { send } = ResponseStream.prototype as { send: ResponseStream['send'] }
  using _ = vi.spyOn(ResponseStream.prototype, 'send').mockImplementation(function (
    this: ResponseStream,
    ...response
  ) {
    if (this.principal !== 0) thread.spend(RESPONSE_MS)
    longestMs = Math.max(longestMs, thread.leftMs)
    return send.apply(this, response)
  })

  for (const [name, body] of Object.entries(FLOODS)) {
    longestMs = 0
    const answers = streams.flatMap((raw) =>
      Array.from({ length: REQUESTS_PER_STREAM }, () => raw.send(body).answer),
    )
    await cluster.clock.advance(10)
    const startMs = cluster.clock.nowMs()
    await run(root.database('shop').execute('insert into t values (1)'))
    expect.soft(cluster.clock.nowMs() - startMs, `the write beside ${name}`).toBeLessThan(250)
    await run(Promise.allSettled(answers))
    expect.soft(longestMs, `the longest turn with ${name}`).toBeLessThan(50)
  }
  expect(cluster.node(0).server.replica.raft.term).toBe(term)
})

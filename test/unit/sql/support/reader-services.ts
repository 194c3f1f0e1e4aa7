import {
  createEngine,
  createMemory,
  createReaderEngine,
  type ReaderEngine,
} from '@quorumlite/sqlite'
import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import type {
  ReaderCommand,
  ReaderReport,
} from '../../../../packages/core/sql/src/protocol/messages.ts'
import { ReaderService } from '../../../../packages/core/sql/src/reader/reader-service.ts'
import type {
  ReaderSetup,
  StartedReader,
} from '../../../../packages/core/sql/src/reader/reader-threads.ts'
import { createDelayedPorts } from './inline-ports.ts'
import { PATIENT_LIMITS, TestWorker, type TestWorkerOptions } from './sql-worker.ts'

const THREADS_MAX = 2

/** Readers that run in the thread of the test, behind delayed ports. A test can end them like threads. */
export class Readers {
  /** Functions that end the started readers, in order. */
  readonly kills: (() => void)[] = []
  readonly #clock: VirtualClock
  readonly #engines: ReaderEngine[]

  constructor(clock: VirtualClock, engines: ReaderEngine[]) {
    this.#clock = clock
    this.#engines = engines
  }

  start(setup: ReaderSetup): StartedReader {
    const { limits, reader, signals, versions } = setup
    const [port, its] = createDelayedPorts<ReaderCommand, ReaderReport>(this.#clock, () => 1)
    const engine = this.#engines.shift()
    if (!engine) throw new Error('no more readers were prepared')
    new ReaderService({ port: its, engine, clock: this.#clock, limits, reader, signals, versions })
    const ended = new Promise<Error>((resolve) => {
      this.kills.push(() => resolve(new Error('killed by the test')))
    })
    return { port, ended, terminate: this.kills.at(-1) as () => void }
  }
}

/** Opens a SQL worker as leader, with one empty database and reader threads. `now` is the clock of SQL in all of them. */
export async function openLeaderWithReaders(
  options: TestWorkerOptions = {},
  now?: () => number,
): Promise<{ worker: TestWorker; readers: Readers }> {
  const clock = createVirtualClock()
  const engine = await createEngine({
    localReaders: true,
    memory: createMemory({ shared: true }),
    now: now ?? (() => clock.wallMs()),
  })
  const { sharing } = engine
  if (!sharing) throw new Error('the memory is shared')
  // The numbers that attachReader() assigns: each test starts at most two readers and replaces the first one.
  const numbers = [0, 1, 0]
  const engines = await Promise.all(
    numbers.map((reader) => createReaderEngine({ sharing, reader, ...(now && { now }) })),
  )
  const readers = new Readers(clock, engines)
  const readerThreads = {
    threadsMax: THREADS_MAX,
    reserve: 0,
    start: (setup: ReaderSetup) => readers.start(setup),
  }
  const limits = { ...PATIENT_LIMITS, ...options.limits }
  const worker = new TestWorker(engine, { ...options, clock, readerThreads, limits })
  worker.createDatabase()
  worker.lead()
  await worker.runPending()
  return { worker, readers }
}

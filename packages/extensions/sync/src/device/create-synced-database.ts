// The object that an application uses. It adds live queries, promises and listeners to an engine,
// which may run in another thread.

import { globalTimers, listenForAbort, Wakeup } from '@quorumlite/runtime/browser'
import type { Device, DeviceEvent } from '../api/device.ts'
import type { Mutations, Row, SqlParameters, SqlValue } from '../api/mutations.ts'
import { refuseUnknownOptions, SyncError } from '../api/sync-error.ts'
import type {
  LiveResult,
  LiveRows,
  Mutators,
  Outcome,
  PendingMutation,
  QueuedMutation,
  Rejection,
  SyncedDatabase,
} from '../api/synced-database.ts'
import { isBytes } from '../sqlite/sql-text.ts'

/** Where a browser lacks the symbol, code that is compiled for it uses the registered one. */
const ASYNC_DISPOSE: typeof Symbol.asyncDispose = (Symbol.asyncDispose ??
  Symbol.for('Symbol.asyncDispose')) as never

export function createSyncedDatabase<M extends Mutations>(device: Device): SyncedDatabase<M> {
  const closed = new AbortController()
  const settlements = new Settlements(device)
  const on = (wanted: DeviceEvent, listener: () => void): (() => void) =>
    device.subscribe((event) => event === wanted && listener())
  on('outcomes', () => settlements.check())

  const mutate = async (name: string, args: unknown): Promise<QueuedMutation> => {
    const id = crypto.randomUUID()
    await device.mutate(id, name, args)
    return { id, settled: settlements.add(id) }
  }
  const close = async (): Promise<void> => {
    closed.abort()
    await device.close()
    settlements.abandon(closedFirst())
  }
  return {
    // The page may not have loaded the definitions, so every property is a mutator. The exception
    // is `then`, which would make this object look like a promise.
    mutate: new Proxy({} as Mutators<M>, {
      get: (_, name) =>
        typeof name === 'string' && name !== 'then'
          ? (args: unknown) => mutate(name, args)
          : undefined,
    }),
    get status() {
      return device.status
    },
    async query<T>(sql: string, params: SqlParameters = [], surplus?: object) {
      refuseUnknownOptions(surplus ?? {})
      return (await device.query(sql, params)) as T[]
    },
    live: <T>(
      sql: string,
      params: SqlParameters = [],
      { signal: given, ...rest }: { signal?: AbortSignal | undefined } = {},
    ) => {
      refuseUnknownOptions(rest)
      return toLiveRows((signal) =>
        live(device, sql, params, [closed.signal, given, signal]),
      ) as LiveRows<T>
    },
    onStatus(listener) {
      listener(device.status)
      return on('status', () => callListener(listener, device.status))
    },
    onRejected: (listener) => watchRejections(device, listener as (it: Rejection) => void),
    pending: () => device.pending() as Promise<PendingMutation<M>[]>,
    discard: (id) => device.discard(id),
    rejections: () => device.rejections() as Promise<Rejection<M>[]>,
    dismiss: (id) => device.dismiss(id),
    reconnect: () => device.reconnect(),
    clear: () => device.clear(),
    close,
    [ASYNC_DISPOSE]: close,
  }
}

/** Tracks the `settled` promises for pending mutations. */
class Settlements {
  readonly #device: Device
  /** In the order of the mutations, which is the order in which they are settled. */
  readonly #waiting = new Map<string, (outcome: Outcome | Error) => void>()
  #isChecking = false
  #isStale = false

  constructor(device: Device) {
    this.#device = device
  }

  add(id: string): Promise<Outcome> {
    const settled = new Promise<Outcome>((resolve, reject) => {
      this.#waiting.set(id, (outcome) => {
        if (outcome instanceof Error) reject(outcome)
        else resolve(outcome)
      })
    })
    settled.catch(() => undefined)
    // The outcome may have arrived before the answer to `mutate` did.
    this.check()
    return settled
  }

  check(): void {
    this.#isStale = true
    if (!this.#isChecking) void this.#keepChecking()
  }

  abandon(error: Error): void {
    for (const settle of this.#waiting.values()) settle(error)
    this.#waiting.clear()
  }

  async #keepChecking(): Promise<void> {
    this.#isChecking = true
    try {
      // Asking for twice as many each time keeps a long queue from costing much per mutation.
      for (let count = 1; this.#isStale && this.#waiting.size > 0; count *= 2) {
        this.#isStale = false
        const ids = [...this.#waiting.keys()].slice(0, count)
        const outcomes = await this.#device.outcomes(ids)
        for (const [i, outcome] of outcomes.entries()) {
          if (outcome === 'pending') continue
          this.#waiting.get(ids[i]!)?.(outcome === 'unknown' ? closedFirst() : outcome)
          this.#waiting.delete(ids[i]!)
        }
        if (outcomes.includes('pending')) count = 1
        else this.#isStale = true
      }
    } catch (error) {
      // A device that has lost its worker or its files sends no further event to wait for.
      this.abandon(error as SyncError)
    } finally {
      this.#isChecking = false
    }
  }
}

function closedFirst(): SyncError {
  return new SyncError(
    'CLOSED',
    'the database was closed or cleared before the mutation was settled',
  )
}

function toLiveRows(start: (signal?: AbortSignal) => AsyncGenerator<Row[], void>): LiveRows {
  const subscribers = new Set<() => void>()
  let result: LiveResult = { rows: undefined, error: undefined }
  let running: AbortController | undefined
  const publish = (next: LiveResult): void => {
    result = next
    for (const notify of subscribers) notify()
  }
  const follow = async ({ signal }: AbortController): Promise<void> => {
    try {
      for await (const rows of start(signal)) publish({ rows, error: undefined })
    } catch (error) {
      publish({ rows: result.rows, error: error as SyncError })
    }
  }
  return {
    [Symbol.asyncIterator]: () => start(),
    getSnapshot: () => result,
    subscribe(listener) {
      const notify = (): void => callListener(listener, result)
      if (subscribers.add(notify).size === 1) void follow((running = new AbortController()))
      notify()
      return () => {
        if (subscribers.delete(notify) && subscribers.size === 0) running?.abort()
      }
    },
  }
}

async function* live(
  device: Device,
  sql: string,
  params: SqlParameters,
  signals: (AbortSignal | undefined)[],
): AsyncGenerator<Row[], void> {
  const change = new Wakeup(globalTimers)
  const stops = signals.map((signal) => listenForAbort(signal, change.wake))
  const isEnded = (): boolean => signals.some((it) => it?.aborted)
  let isStale = true
  let shown: Row[] | undefined
  const unsubscribe = device.subscribe((event) => {
    if (event !== 'data') return
    isStale = true
    change.wake()
  })
  try {
    while (!isEnded()) {
      if (!isStale) await change.wait()
      if (isEnded()) return
      isStale = false
      // A device without a copy is new, and has shown nothing, or it has been cleared.
      const empty = shown && []
      // A query would wait for that copy, so an empty call finds out whether the device has failed.
      const reading =
        device.status.syncedAt === undefined
          ? device.outcomes([]).then(() => empty)
          : device.query(sql, params)
      const rows = await reading.catch((error: unknown) => {
        if (isEnded() || hasCode(error, 'NOT_SYNCED')) return empty
        throw error
      })
      if (!rows || isEnded() || (shown && areEqual(rows, shown))) continue
      shown = rows
      // The consumer may change its rows, for example by sorting them.
      yield rows.map((row) => ({ ...row }))
    }
  } finally {
    unsubscribe()
    for (const stop of stops) stop()
  }
}

function watchRejections(device: Device, listener: (rejection: Rejection) => void): () => void {
  let reported = new Set<string>()
  let isStopped = false
  const report = (rejections: Rejection[]): void => {
    const before = reported
    reported = new Set(rejections.map(({ id }) => id))
    for (const it of rejections) if (!isStopped && !before.has(it.id)) callListener(listener, it)
  }
  // After an error, the next event asks again.
  const check = (): void => void device.rejections().then(report, () => undefined)
  const unsubscribe = device.subscribe((event) => event === 'outcomes' && check())
  check()
  return () => {
    isStopped = true
    unsubscribe()
  }
}

/** An error of a listener is reported as uncaught, as by an EventTarget, and disturbs nothing else. */
function callListener<T>(listener: (value: T) => void, value: T): void {
  try {
    listener(value)
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}

function hasCode(error: unknown, code: SyncError['code']): boolean {
  return error instanceof SyncError && error.code === code
}

function areEqual(a: readonly Row[], b: readonly Row[]): boolean {
  return (
    a.length === b.length &&
    a.every((row, i) => {
      const names = Object.keys(row)
      if (names.length !== Object.keys(b[i]!).length) return false
      return names.every((name) => isSame(row[name], b[i]![name]))
    })
  )
}

function isSame(a: SqlValue | undefined, b: SqlValue | undefined): boolean {
  if (a === b) return true
  return isBytes(a) && isBytes(b) && a.length === b.length && a.every((byte, i) => byte === b[i])
}

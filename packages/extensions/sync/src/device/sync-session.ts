// Keeps a device in step with the server: one loop pulls, and one pushes. Both repeat whatever
// fails, with growing pauses.

import type { DeviceEvent } from '../api/device.ts'
import { SyncError, type SyncProblem, toProblem } from '../api/sync-error.ts'
import type { Batch } from '../protocol/messages.ts'
import type { DeviceStore } from './device-store.ts'
import { isStorageFailure } from './local-copy.ts'
import type { ReceivedEvent, ServerLink } from './server-link.ts'
import { type DeviceClock, Wakeup } from './waiting.ts'

/** What a session needs of its device. */
export interface SessionContext {
  readonly store: DeviceStore
  readonly link: ServerLink
  readonly clock: DeviceClock
  readonly retryMaxMs: number
  /** Runs `work` when no other work uses the store. */
  exclusively<T>(work: () => Promise<T>): Promise<T>
  emit(event: DeviceEvent): void
}

const RETRY_MIN_MS = 250
/** The pause between the pulls of a device that may not keep a stream open. */
const POLL_MS = 2000
/** Events are read while earlier ones are applied, up to this much, so that one rebase takes many. */
const READ_AHEAD_CHARS = 1024 * 1024
/** A commit is applied at once. If one has more changes than this, the device takes a snapshot. */
const COMMIT_CHARS_MAX = 16 * 1024 * 1024

export class SyncSession {
  isOnline = false
  pullError: SyncProblem | undefined
  pushError: SyncProblem | undefined
  /** When the server last confirmed that the copy is current. */
  syncedAt: number | undefined
  readonly #context: SessionContext
  readonly #stopped = new AbortController()
  readonly #mayPush = new Wakeup()
  /** The server has answered that it has handled the mutations up to this number. */
  #pushed = -1
  #pullFailures = 0
  /** The batches of commits that have not been applied, because the last is incomplete. */
  #held: (Batch & ReceivedEvent)[] = []

  constructor(context: SessionContext) {
    this.#context = context
    void this.#keepPulling()
    void this.#keepPushing()
  }

  /** Tells the session that the queue has a new mutation. */
  push(): void {
    if (!this.pushError) this.#mayPush.wake()
  }

  /** After this call, the session begins no further work on the store. */
  stop(): void {
    this.#stopped.abort()
  }

  async #keepPulling(): Promise<void> {
    const { signal } = this.#stopped
    while (!signal.aborted) {
      const error = await this.#follow().catch((cause: unknown) => cause)
      await this.#withStore((store) => store.abandonSnapshot()).catch(() => undefined)
      this.isOnline = false
      this.pullError = toProblem(error, 'STORAGE_FAILED')
      this.#context.emit('status')
      await this.#pause(new Wakeup(), this.#backoffMs(this.#pullFailures++))
    }
  }

  /** Pulls until that fails, which it also does when the session stops. */
  async #follow(): Promise<never> {
    for (;;) {
      await this.#pull()
      await this.#pause(new Wakeup(), POLL_MS)
    }
  }

  /** Reads one stream until it ends or fails. */
  async #pull(): Promise<void> {
    const { link } = this.#context
    const ended = new AbortController()
    const end = (): void => ended.abort()
    void new Wakeup().wait(this.#stopped.signal, ended.signal).then(end)
    let inbox: ReceivedEvent[] = []
    let inboxChars = 0
    let applied = Promise.resolve()
    const applyInbox = (store: DeviceStore): Promise<void> => {
      const events = inbox
      inbox = []
      inboxChars = 0
      return this.#receive(store, events)
    }
    this.#held = []
    try {
      const [state, after] = await this.#withStore(async (store) => {
        await store.abandonSnapshot()
        return [store.queue.state, store.cursor] as const
      })
      for await (const event of link.pull(state, after, ended.signal)) {
        if (inbox.push(event) === 1) {
          applied = applied.then(() => this.#withStore(applyInbox))
          applied.catch(end)
        }
        if ((inboxChars += event.chars) > READ_AHEAD_CHARS) await applied
      }
    } finally {
      end()
      await applied
    }
  }

  async #receive(store: DeviceStore, events: readonly ReceivedEvent[]): Promise<void> {
    for (const event of events) {
      if ('error' in event) {
        await this.#rebase(store)
        throw new SyncError(event.error.code, event.error.message)
      }
      if ('user' in event) {
        const { user, canWrite } = event
        const { state } = store.queue
        if (state.user !== user || state.canWrite !== canWrite)
          await store.queue.update({ user, canWrite })
        this.isOnline = true
        this.pullError = undefined
        this.#pushAgain()
        continue
      }
      const [first] = event.changes
      if (first?.op === 'reset') {
        this.#held = []
        await store.beginSnapshot(first)
      }
      if (store.progress) await this.#continueSnapshot(store, event)
      else this.#held.push(event)
    }
    await this.#rebase(store)
    this.#context.emit('status')
  }

  async #continueSnapshot(store: DeviceStore, batch: Batch): Promise<void> {
    try {
      await store.continueSnapshot(batch, Date.now())
    } finally {
      // The new copy may be in use although a later step has failed.
      if (!store.progress) this.#context.emit('data')
    }
    this.#context.emit('status')
    if (store.progress) return
    this.#pullFailures = 0
    this.syncedAt = store.syncedAt
    this.#context.emit('outcomes')
    this.#pushAgain()
  }

  /** Applies the complete commits that have arrived. */
  async #rebase(store: DeviceStore): Promise<void> {
    const end = this.#held.findLastIndex(({ cursor }) => cursor !== undefined) + 1
    const batches = this.#held.splice(0, end)
    const last = batches.at(-1)
    if (last) {
      const syncedAt = last.current ? Date.now() : (this.syncedAt ?? store.syncedAt)
      const hasChanges = batches.some(({ changes }) => changes.length > 0)
      try {
        const isNews = hasChanges || last.cursor !== store.cursor || store.isUnsettled
        if (isNews && (await store.rebase(batches, syncedAt))) this.#context.emit('outcomes')
      } catch (error) {
        // A damaged file and a diverged copy both end with the next snapshot. A full disk does not.
        if (!isStorageFailure(error) || this.#pullFailures > 2) store.requireSnapshot()
        throw error
      } finally {
        if (hasChanges) this.#context.emit('data')
      }
      this.syncedAt = syncedAt
      this.#pullFailures = 0
    }
    if (this.#held.reduce((sum, { chars }) => sum + chars, 0) <= COMMIT_CHARS_MAX) return
    store.requireSnapshot()
    throw new SyncError('UNAVAILABLE', 'a commit is too large to follow: fetching all rows again')
  }

  async #keepPushing(): Promise<void> {
    const { store, link, retryMaxMs } = this.#context
    const { signal } = this.#stopped
    for (let failures = 0; !signal.aborted;) {
      const { state, pending } = store.queue
      const unsent = pending.filter(({ number }) => number > this.#pushed)
      // A push without mutations makes a restored server report what it has lost.
      const isDue = unsent.length > 0 || (store.lacksConfirmed && this.#pushed < state.confirmed)
      if (!isDue) {
        this.#setPushError(undefined)
        // An answer confirms nothing: the server may be restored before the feed has the outcome.
        const isWaiting = pending.length > 0 || store.lacksConfirmed
        if (!isWaiting) await this.#mayPush.wait(signal)
        else if (await this.#pause(this.#mayPush, retryMaxMs)) this.#pushed = -1
        continue
      }
      try {
        this.#pushed = await link.push(state, unsent, signal)
        this.#setPushError(undefined)
        failures = 0
      } catch (error) {
        this.#setPushError(toProblem(error, 'UNAVAILABLE'))
        await this.#pause(this.#mayPush, this.#backoffMs(failures++))
      }
    }
  }

  /** Sends all pending mutations again, because this may be another server, or a restored one. */
  #pushAgain(): void {
    this.#pushed = -1
    this.#mayPush.wake()
  }

  #setPushError(error: SyncProblem | undefined): void {
    this.pushError = error
    this.#context.emit('status')
  }

  /** The random part keeps the devices of a restarted server from all coming back at once. */
  #backoffMs(failures: number): number {
    return (
      Math.min(RETRY_MIN_MS * 2 ** failures, this.#context.retryMaxMs) * (1 - Math.random() / 2)
    )
  }

  /** Resolves with true after `durationMs`, or with false if it is woken or stopped before that. */
  async #pause(wakeup: Wakeup, durationMs: number): Promise<boolean> {
    let isOver = false
    const timer = this.#context.clock.setTimer(durationMs, () => {
      isOver = true
      wakeup.wake()
    })
    await wakeup.wait(this.#stopped.signal)
    timer.cancel()
    return isOver
  }

  #withStore<T>(work: (store: DeviceStore) => Promise<T>): Promise<T> {
    return this.#context.exclusively(() => {
      this.#stopped.signal.throwIfAborted()
      return work(this.#context.store)
    })
  }
}

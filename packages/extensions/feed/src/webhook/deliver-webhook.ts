// Delivers a change feed to a webhook. Any number of processes may do so for the same webhook: they
// share a state in the database, and the process that wrote it last holds a lease. Each attempt
// begins and ends with a compare-and-set of that state, so only one process sends at a time. An
// idle webhook writes nothing.

import type { Database } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { AbortScope, backoffMs, systemRandom } from '@quorumlite/runtime'
import { checkOptions, QuorumliteError, rule, throwIfAborted } from '@quorumlite/wire'
import { refuseAutomaticFeed } from '../capture/automatic-feed.ts'
import { readStoredCursors, storeCursor } from '../capture/stored-cursors.ts'
import { ChangeReader } from '../reading/change-reader.ts'
import { CommitWaiter } from '../reading/commit-waiter.ts'
import { encodeFeedPosition } from '../reading/cursor-codec.ts'
import { readFeedHead } from '../reading/read-feed.ts'
import { mayPass, Source } from '../reading/retrying-source.ts'
import { nextMessage, type WebhookMessage } from './next-message.ts'
import { WEBHOOK_RULES, type WebhookOptions } from './options.ts'
import { type Failure, postMessage } from './post-message.ts'
import {
  goneFields,
  parseState,
  storedNameOf,
  throwIfGone,
  type WebhookState,
} from './webhook-state.ts'

export interface WebhookDelivery extends AsyncDisposable {
  /**
   * Resolves with the error that stopped delivery, such as CURSOR_INVALID, PERMISSION_DENIED,
   * WEBHOOK_GONE if the receiver has responded with status 410, or CLOSED if the client is closed.
   * Other failed requests and outages do not stop delivery.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Stops delivery after waiting for any in-flight request, so that another process can take over
   * the webhook. Calling this more than once has no effect.
   *
   * @example
   * const url = 'https://search.example.com/changes'
   * const delivery = await deliverWebhook(db, { name: 'search', url, secret })
   * process.once('SIGTERM', () => void delivery.close())
   */
  close(): Promise<void>
}

const TIMEOUT_MS = 15_000
const BODY_BYTES = 64 << 10
/**
 * The lease between attempts: how long the sending process may take from a commit, or from the end
 * of a back-off, to its next write of the state.
 */
const IDLE_LEASE_MS = 2000
/** The part of an attempt's lease that is meant for its two writes of the state. */
const WRITES_LEASE_MS = 5000
/**
 * How often the processes that do not hold the lease read the state, while the database has
 * commits.
 */
const LEASE_CHECK_MS = 500
const BACKOFF = { firstMs: 500, maxMs: 60_000, jitter: 0.5 }
const RETRY_AFTER_MAX_MS = 600_000
const READER_OPTIONS = { exactlyOnce: false, reloadRows: true, integers: 'bigint' } as const

/**
 * Sends a database's changes to a URL, in order and with at-least-once delivery. Requests are
 * signed according to the Standard Webhooks specification. Call this in every process of your
 * service: one process sends the requests, and another takes over if it fails. Requires the `write`
 * role.
 *
 * The promise resolves once the webhook is registered in the database. Delivery then continues in
 * the background until you close it.
 *
 * @throws OptionError
 * @throws QuorumliteError CHANGES_NOT_ENABLED, PERMISSION_DENIED, TIMEOUT; CURSOR_INVALID if the
 * `after` cursor for a new webhook is invalid
 * @example
 * const url = 'https://search.example.com/changes'
 * await using delivery = await deliverWebhook(db, { name: 'search', url, secret })
 */
export async function deliverWebhook(
  db: Database,
  options: WebhookOptions,
): Promise<WebhookDelivery> {
  checkOptions(options, rule.object(WEBHOOK_RULES))
  await register(db, options)
  return new Delivery(db, options)
}

async function register(db: Database, options: WebhookOptions): Promise<void> {
  const { name, after = 'now', signal = new AbortController().signal } = options
  const source = new Source(db, { timeoutMs: originOf(db).timeoutMs, signal })
  if ((await readState(source, name, true)) !== undefined) return
  await source.repeat(() => refuseAutomaticFeed(source.db, { signal }))
  using reader = new ChangeReader(source, {
    ...READER_OPTIONS,
    after: after === 'snapshot' ? 'now' : after,
  })
  await reader.start()
  const cursor = after === 'snapshot' ? after : reader.cursor
  const value = JSON.stringify({ cursor, leaseMs: 0, revision: 0 } satisfies WebhookState)
  // This write has no effect if another process has registered the webhook first.
  await source.repeat(() =>
    storeCursor(source.db, storedNameOf(name), { expected: undefined, value }, { signal }),
  )
}

async function readState(
  source: Source,
  name: string,
  isLinearizable: boolean,
): Promise<string | undefined> {
  const all = await source.read(isLinearizable, (options) => readStoredCursors(source.db, options))
  return all.get(storedNameOf(name))
}

class Delivery implements WebhookDelivery {
  readonly failed: Promise<QuorumliteError>
  readonly #options: WebhookOptions
  readonly #id = Buffer.from(systemRandom.bytes(8)).toString('hex')
  /**
   * Aborted by `close`. It ends all work except a request in progress and the write of its outcome.
   */
  readonly #stop: AbortScope
  readonly #source: Source
  /**
   * The source for the work that continues after `#stop`. Unlike `#source`, it gives up after a few
   * seconds of outage.
   */
  readonly #finishing: Source
  readonly #running: Promise<void>
  /** The stored state as JSON, as this process last read or wrote it. */
  #text = ''

  constructor(db: Database, options: WebhookOptions) {
    this.#options = options
    const { signal = new AbortController().signal } = options
    this.#stop = new AbortScope(signal)
    this.#source = new Source(db, { timeoutMs: Infinity, signal: this.#stop.signal })
    this.#finishing = new Source(db, { timeoutMs: WRITES_LEASE_MS, signal })
    let fail!: (error: QuorumliteError) => void
    this.failed = new Promise((resolve) => (fail = resolve))
    this.#running = this.#run().catch((error: unknown) => this.#end(error, fail))
  }

  async close(): Promise<void> {
    this.#stop.abort()
    await this.#running
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  get #state(): WebhookState {
    return parseState(this.#text)
  }

  async #run(): Promise<never> {
    for (;;) {
      await this.#waitForLease()
      await this.#deliver()
    }
  }

  /**
   * Resolves when this process may deliver: no other process holds the lease, or the holder has
   * left changes undelivered for longer than its lease.
   */
  async #waitForLease(): Promise<void> {
    const { clock } = this.#source
    using waiter = new CommitWaiter(this.#source)
    for (let dueSinceMs = Infinity; ;) {
      waiter.clear()
      if (await this.#refreshState()) dueSinceMs = Infinity
      const { holder = this.#id, cursor, leaseMs } = this.#state
      if (holder === this.#id) return
      const head = await this.#source.read(false, (options) =>
        readFeedHead(this.#source.db, options),
      )
      if (cursor === encodeFeedPosition(head)) await waiter.wait()
      else if (clock.nowMs() >= dueSinceMs + leaseMs) return
      else dueSinceMs = Math.min(dueSinceMs, clock.nowMs())
      await this.#source.sleep(LEASE_CHECK_MS)
    }
  }

  /** Reads the stored state, and resolves with whether it has changed. */
  async #refreshState(): Promise<boolean> {
    const earlier = this.#text
    const text = await readState(this.#source, this.#options.name, true)
    if (text === undefined) {
      const message =
        'the stored cursor no longer exists, because the webhook was removed or the database was replaced'
      throw new QuorumliteError('CURSOR_INVALID', message)
    }
    this.#text = text
    throwIfGone(this.#state, this.#options.url)
    return text !== earlier
  }

  /** Sends messages until another process changes the state, and so becomes the sender. */
  async #deliver(): Promise<void> {
    const { reloadRows = true, bodyBytesMax = BODY_BYTES } = this.#options
    using reader = new ChangeReader(this.#source, {
      ...READER_OPTIONS,
      after: this.#state.cursor,
      reloadRows,
    })
    try {
      await reader.start()
      for (;;) {
        const { cursor: after, sending: repeats } = this.#state
        const database = this.#source.db.name
        const message = await nextMessage(reader, { database, bodyBytesMax, after, repeats })
        if (!message) await reader.wait(Infinity)
        else if (!(await this.#send(message))) return
      }
    } catch (error) {
      // The cursor may only be outdated, because another process has delivered further while this
      // one was stalled.
      if (!isLostCursor(error) || !(await this.#refreshState())) throw error
    }
  }

  /**
   * Sends a message until the receiver accepts it. Resolves with true once that is stored, or with
   * false if this process is no longer the sender.
   */
  async #send(message: WebhookMessage): Promise<boolean> {
    const { timeoutMs = TIMEOUT_MS } = this.#options
    const { clock, signal } = this.#finishing
    for (;;) {
      throwIfAborted(this.#source.signal)
      const claimedAtMs = clock.nowMs()
      const sending = message.isRepeatable ? message.id : undefined
      if (!(await this.#write({ sending, leaseMs: timeoutMs + WRITES_LEASE_MS }))) return false
      // After a slow write the lease is renewed first, because the request could outlast it.
      if (clock.nowMs() - claimedAtMs > WRITES_LEASE_MS) continue
      const failure = await postMessage(message, this.#options, { clock, timeoutMs, signal })
      throwIfAborted(this.#finishing.signal)
      if (!failure) {
        const done = {
          cursor: message.cursor,
          deliveredAtMs: clock.wallMs(),
          leaseMs: IDLE_LEASE_MS,
        }
        return this.#write({ ...done, sending: undefined, error: undefined })
      }
      if (failure.isGone) {
        // Every process stops when it next reads the state, including this one.
        await this.#write(goneFields(this.#options.url, failure.reason, clock.wallMs()))
        return false
      }
      if (!(await this.#backOff(message, failure))) return false
    }
  }

  async #backOff(
    { id }: WebhookMessage,
    { reason, cause, retryAfterMs = 0 }: Failure,
  ): Promise<boolean> {
    const attempts = (this.#state.error?.attempts ?? 0) + 1
    const ownMs = backoffMs(attempts, BACKOFF, systemRandom)
    const delayMs = Math.ceil(Math.max(ownMs, Math.min(retryAfterMs, RETRY_AFTER_MAX_MS)))
    const message = `${this.#subject}, message ${id}, attempt ${attempts}: ${reason}`
    this.#report(
      new QuorumliteError('DELIVERY_DELAYED', message, {
        cause,
        hint: 'Check that the receiver responds with a 2xx status before the timeout. The message will be retried until it does.',
      }),
      attempts === 1,
    )
    const timeMs = this.#source.clock.wallMs()
    const error = { code: 'DELIVERY_DELAYED', message: reason, attempts, timeMs } as const
    if (!(await this.#write({ error, leaseMs: delayMs + IDLE_LEASE_MS }))) return false
    await this.#pause(delayMs)
    return true
  }

  /**
   * Waits through a subscription to commits, which fails when the client is closed. A plain timer
   * would keep the process alive after that.
   */
  async #pause(durationMs: number): Promise<void> {
    const { clock } = this.#source
    using waiter = new CommitWaiter(this.#source)
    for (const untilMs = clock.nowMs() + durationMs; clock.nowMs() < untilMs; waiter.clear())
      await waiter.wait(Math.ceil(untilMs - clock.nowMs()))
  }

  /**
   * Updates the stored state by compare-and-set, and resolves with whether that succeeded. It waits
   * through an outage, and keeps trying for some seconds even after `close`.
   */
  async #write(fields: Partial<WebhookState>): Promise<boolean> {
    const { name } = this.#options
    const [expected, state] = [this.#text, this.#state]
    const value = JSON.stringify({
      ...state,
      holder: this.#id,
      revision: state.revision + 1,
      ...fields,
    })
    const write = async (source: Source): Promise<boolean> => {
      const options = { signal: source.signal, timeoutMs: WRITES_LEASE_MS }
      const store = () => storeCursor(source.db, storedNameOf(name), { expected, value }, options)
      // If the comparison fails, an earlier attempt with an unknown outcome may have written this
      // very value.
      return (await source.repeat(store)) || (await readState(source, name, true)) === value
    }
    const isWritten = await write(this.#finishing).catch((cause: unknown) => {
      if (!mayPass(cause) || this.#stop.signal.aborted) throw cause
      const message = `${this.#subject} is paused until its cursor can be saved: ${cause.message}`
      this.#report(
        new QuorumliteError('DELIVERY_DELAYED', message, { cause, hint: cause.hint }),
        true,
      )
      return write(this.#source)
    })
    if (isWritten) this.#text = value
    return isWritten
  }

  async #end(cause: unknown, fail: (error: QuorumliteError) => void): Promise<void> {
    const error = this.#stop.signal.aborted ? undefined : this.#toFatalError(cause)
    this.#stop.abort()
    const isLost = !!error && isLostCursor(error)
    if (this.#text !== '' && (isLost || this.#state.holder === this.#id)) {
      const timeMs = this.#source.clock.wallMs()
      const noted = isLost && {
        error: { code: error.code, message: (cause as Error).message, attempts: 0, timeMs },
      }
      // If this fails, another process sends when the lease ends.
      await this.#write({ holder: undefined, ...noted }).catch(() => undefined)
    }
    if (!error) return
    fail(error)
    // CLOSED is not reported, because a service closes its client during a normal shutdown.
    if (error.code !== 'CLOSED') this.#report(error, true)
  }

  #toFatalError(cause: unknown): QuorumliteError {
    const known =
      cause instanceof QuorumliteError ? cause : new QuorumliteError('INTERNAL', String(cause))
    const hint = isLostCursor(known)
      ? "The receiver may be out of sync with the database. Remove the webhook (`removeWebhook` or `quorumlite changes remove-webhook`), then restart it with `after` set to the receiver's last cursor. If that cursor is rejected, use `after: 'snapshot'`."
      : known.hint
    return new QuorumliteError(known.code, `${this.#subject} stopped: ${known.message}`, {
      cause,
      hint,
    })
  }

  get #subject(): string {
    return `webhook '${this.#options.name}' on database '${this.#source.db.name}'`
  }

  #report(error: QuorumliteError, isNews: boolean): void {
    const { onError } = this.#options
    try {
      if (onError) onError(error)
      else if (isNews) process.emitWarning(error.message, { code: error.code, detail: error.hint })
    } catch (thrown) {
      process.emitWarning(`the onError callback for ${this.#subject} threw ${String(thrown)}`)
    }
  }
}

function isLostCursor(error: unknown): boolean {
  return error instanceof QuorumliteError && error.code.startsWith('CURSOR_')
}

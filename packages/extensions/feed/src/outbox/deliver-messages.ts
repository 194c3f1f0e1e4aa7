// Schedules outbox checks. A process checks every outbox on startup, and after that only the
// outboxes named in commit notifications. Each database with pending messages has a task, and the
// tasks run round-robin.
//
// Processes do not need a lease, because races are harmless (see deliver-oldest.ts). To avoid
// duplicate work, a process that lost its last race gives the others a head start.

import type { MeterProvider, ObservableCallback } from '@opentelemetry/api'
import type { Client, Database } from '@quorumlite/client'
import {
  Deadline,
  findOpenTelemetryProvider,
  originOf,
  Semaphore,
  requireAllDatabases,
  watchAllCommits,
} from '@quorumlite/client/internal'
import { type Clock, type Retries, retry } from '@quorumlite/runtime'
import { checkOption, checkOptions, QuorumliteError, rule } from '@quorumlite/wire'
import {
  countWaiting,
  deliverOldest,
  type DeliveryParts,
  type MessageHandlers,
} from './deliver-oldest.ts'

export interface MessageDeliveryOptions {
  /**
   * How long a target database retains message IDs for deduplication: a number of milliseconds, a
   * string such as `90 days`, or `forever`. If a source database is restored to a state older than
   * this, a message may be delivered twice. Default: `45 days`, which is longer than the archive's
   * default retention.
   */
  readonly keepMs?: number | undefined
  /**
   * Called with MESSAGE_PARKED when a message fails, with DELIVERY_DELAYED after each attempt that
   * will be retried, and with any error that stops delivery. By default, errors are passed to
   * `process.emitWarning`, except for repeated delays in the same database.
   */
  readonly onError?: ((error: QuorumliteError) => void) | undefined
}

export interface MessageDelivery extends AsyncDisposable {
  /**
   * Resolves with the error that stopped delivery, such as CLOSED if the client is closed, or
   * AUTHENTICATION_FAILED if its token is revoked. Failed messages and outages do not stop
   * delivery.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Returns the number of messages in all databases that are waiting to be delivered by any
   * process, excluding parked messages. This runs one query per database with pending messages. If
   * you use OpenTelemetry, the `quorumlite_outbox_backlog_messages` gauge reports the same number.
   *
   * @throws QuorumliteError any query error, such as NO_LEADER or TIMEOUT, or the error that
   * stopped delivery
   * @example
   * const delivery = await deliverMessages(client, {})
   * console.log(`${await delivery.backlog()} messages are waiting`)
   */
  backlog(): Promise<number>
  /**
   * Stops delivery after waiting for in-flight messages. Any remaining messages are left for other
   * processes to deliver. Calling this more than once has no effect.
   *
   * @example
   * const delivery = await deliverMessages(client, {})
   * process.once('SIGTERM', () => void delivery.close())
   */
  close(): Promise<void>
}

type Databases = Pick<Client, 'database' | 'databases'>

const DEFAULT_KEEP_MS = 45 * 86_400_000
const OPTIONS_RULE = rule.object<MessageDeliveryOptions>({
  keepMs: rule.milliseconds(3_600_000),
  onError: rule.callback,
})
/**
 * The number of databases processed concurrently. Retries have a separate pool of the same size.
 */
const CONCURRENCY = 16
/**
 * The batches of a database begin with one message, and double up to this number while they take
 * less than `BATCH_MS`. So slow messages neither exceed a time limit nor hold up other sources.
 */
const BATCH_MESSAGES_MAX = 1024
const BATCH_MS = 1000
const HEAD_START_MS = 500
const BACKOFF = { firstMs: 250, maxMs: 30_000 }
/** The name of the task that lists the databases. No database can have this name. */
const SCAN = '*'

/**
 * Delivers outbox messages (see `message`) from every database that the client can read. Each
 * message takes effect exactly once, and messages from the same source are applied in order. Call
 * this in every process of your service. It requires the `write` role on the source and target
 * databases.
 *
 * The promise resolves once the databases have been listed. Delivery then continues in the
 * background until you close it.
 *
 * @throws OptionError
 * @throws QuorumliteError NO_LEADER, TIMEOUT, CLOSED
 * @example
 * await using delivery = await deliverMessages(client, {
 *   memberAdded: ({ email }: { email: string }, from) => ({
 *     database: 'main',
 *     statements: [sql`insert into login values (${email}, ${from})`],
 *   }),
 * })
 */
export async function deliverMessages<Messages = Record<string, unknown>>(
  client: Pick<Client, 'database' | 'databases'>,
  handlers: MessageHandlers<Messages>,
  options: MessageDeliveryOptions = {},
): Promise<MessageDelivery> {
  checkOption('handlers', handlers, rule.anyObject)
  for (const [kind, handler] of Object.entries(handlers))
    checkOption(`handlers.${kind}`, handler, rule.required(rule.callback))
  checkOptions(options, OPTIONS_RULE)
  const delivery = new Delivery(client, handlers as MessageHandlers, options)
  try {
    await delivery.scan()
    return delivery
  } catch (error) {
    await delivery.close()
    throw error
  }
}

class Delivery implements MessageDelivery {
  readonly failed: Promise<QuorumliteError>
  readonly #client: Databases
  readonly #parts: DeliveryParts
  readonly #onError: MessageDeliveryOptions['onError']
  readonly #clock: Clock
  readonly #lifetime: Deadline
  readonly #slots = new Semaphore(CONCURRENCY)
  /** Repeated attempts have their own slots, because each may last until its time limit. */
  readonly #retrySlots = new Semaphore(CONCURRENCY)
  readonly #tasks = new Map<string, Promise<void>>()
  /** The databases that may have a message which their task has not seen. */
  readonly #due = new Set<string>()
  /** The versions from the last scan, of the databases that have had no message since. */
  #versions = new Map<string, string>()
  #hasLostLastRace = false

  constructor(client: Databases, handlers: MessageHandlers, options: MessageDeliveryOptions) {
    this.#client = client
    this.#onError = options.onError
    this.#parts = {
      database: (name) => inBackground(client.database(name)),
      handlers,
      keepMs: Math.min(options.keepMs ?? DEFAULT_KEEP_MS, Number.MAX_SAFE_INTEGER),
      onParked: (error) => this.#report(error, true),
      parkedTargets: new Map(),
    }
    this.#clock = originOf(client.database('main')).clock
    this.#lifetime = new Deadline({ clock: this.#clock })
    let fail!: (error: QuorumliteError) => void
    this.failed = new Promise((resolve) => (fail = resolve))
    const notices = watchAllCommits(client as Client, {
      notice: ({ kind, name, tables }) => {
        if (kind === 'dropped') this.#parts.parkedTargets.delete(name)
        else if (tables?.includes('quorumlite_outbox') ?? true) this.#wake(name)
      },
      gap: () => this.#wake(SCAN),
      failed: (cause) => {
        const error =
          cause instanceof QuorumliteError ? cause : new QuorumliteError('INTERNAL', String(cause))
        this.#lifetime.end(error)
        fail(error)
        // CLOSED is not reported, because a service closes its client during a normal shutdown.
        if (error.code !== 'CLOSED') this.#report(error, true)
      },
    })
    this.#lifetime.onEnd(() => notices[Symbol.dispose]())
    this.#lifetime.onEnd(observeBacklog(this))
  }

  async backlog(): Promise<number> {
    this.#lifetime.throwIfEnded()
    const slots = new Semaphore(CONCURRENCY)
    const count = (name: string): Promise<number> =>
      slots.run(() => countWaiting(this.#parts.database(name)), this.#lifetime)
    const counts = await Promise.all([...this.#tasks.keys()].filter((it) => it !== SCAN).map(count))
    return counts.reduce((sum, each) => sum + each, 0)
  }

  async close(): Promise<void> {
    this.#lifetime.end(new QuorumliteError('CLOSED', 'outbox delivery was closed'))
    await Promise.all(this.#tasks.values())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Wakes the databases that have changed since the last scan, and all of them the first time. */
  async scan(): Promise<void> {
    requireAllDatabases(this.#client, 'deliverMessages')
    const listed = await this.#client.databases()
    // A principal that may not read all of a database gets no checksum.
    const versions = new Map(listed.map((it) => [it.name, `${it.sequence} ${it.checksum}`]))
    for (const [name, version] of versions)
      if (this.#versions.get(name) !== version) this.#wake(name)
    this.#versions = versions
  }

  #wake(name: string): void {
    if (this.#lifetime.reason) return
    this.#due.add(name)
    if (!this.#tasks.has(name)) this.#tasks.set(name, this.#runTask(name))
  }

  /** Works on a database until its outbox is empty. It never rejects. */
  async #runTask(name: string): Promise<void> {
    const batch = { limit: 1 }
    let shouldWait = this.#hasLostLastRace
    const round = async ({ failures }: Retries): Promise<void> => {
      if (failures === 0 && shouldWait) await this.#lifetime.sleep(HEAD_START_MS)
      const slots = failures > 0 ? this.#retrySlots : this.#slots
      shouldWait = await slots.run(() => this.#runRound(name, batch), this.#lifetime)
    }
    const retryIf = (cause: unknown, { failures }: Retries): boolean => {
      if (this.#lifetime.reason) return false
      this.#due.add(name)
      batch.limit = 1
      const subject = name === SCAN ? 'all databases' : `database '${name}'`
      const text = `outbox delivery from ${subject} is delayed: ${(cause as Error).message}`
      this.#report(
        new QuorumliteError('DELIVERY_DELAYED', text, {
          cause,
          hint: 'No messages were lost, and delivery will be retried. If the problem persists, fix the reported cause, or delete the oldest row in quorumlite_outbox whose `error` column is NULL.',
        }),
        failures === 0,
      )
      return true
    }
    do await retry(round, { sleeper: this.#lifetime, backoff: BACKOFF, retryIf }).catch(() => {})
    while (this.#due.has(name) && !this.#lifetime.reason)
    this.#tasks.delete(name)
  }

  /**
   * Delivers one batch, and sets the limit of the next one. Resolves with whether another process
   * was faster.
   */
  async #runRound(name: string, batch: { limit: number }): Promise<boolean> {
    this.#due.delete(name)
    if (name === SCAN) return this.scan().then(() => false)
    const endMs = this.#clock.nowMs() + BATCH_MS
    const isLate = (): boolean => this.#clock.nowMs() >= endMs
    const outcome = await deliverOldest(name, batch.limit, isLate, this.#parts)
    if (outcome === 'empty') return false
    batch.limit = Math.min(Math.ceil(batch.limit * (isLate() ? 0.5 : 2)), BATCH_MESSAGES_MAX)
    this.#due.add(name)
    // A restore could bring the listed checksum back, together with this message.
    this.#versions.delete(name)
    this.#hasLostLastRace = outcome === 'lost'
    return outcome === 'lost'
  }

  #report(error: QuorumliteError, isNews: boolean): void {
    try {
      if (this.#onError) this.#onError(error)
      else if (isNews) process.emitWarning(error.message, { code: error.code, detail: error.hint })
    } catch (thrown) {
      process.emitWarning(`the onError callback for deliverMessages threw ${String(thrown)}`)
    }
  }
}

/**
 * Registers the backlog gauge with the global MeterProvider, if there is one. Returns a function
 * that unregisters it.
 */
function observeBacklog(delivery: MessageDelivery): () => void {
  const provider = findOpenTelemetryProvider('metrics') as MeterProvider | undefined
  const description = 'Number of outbox messages waiting to be delivered.'
  const gauge = provider
    ?.getMeter('quorumlite')
    .createObservableGauge('quorumlite_outbox_backlog_messages', { description })
  // During an outage the gauge gets no value, and `onError` gets the cause.
  const observe: ObservableCallback = (result) =>
    delivery.backlog().then(
      (count) => result.observe(count),
      () => undefined,
    )
  gauge?.addCallback(observe)
  return () => gauge?.removeCallback(observe)
}

/**
 * Returns a handle for background reads. They do not consume the error that reports a recovery, so
 * the application's next call still receives it.
 */
function inBackground(db: Database): Database {
  return originOf(db).background.database(db.name)
}

// Delivers the oldest messages of a database. Any number of processes may do so at once, and may stop
// at any point: the target records a message in its inbox in the same commit as the effect, and
// refuses a second record. A message leaves the outbox only after that, and takes effect only with or
// after the messages before it.
//
// A tenant may have written anything into its outbox, so nothing in a row is trusted.

import type { Database, StatementInput } from '@quorumlite/client'
import { clockUncertaintyMs, type ErrorCode, QuorumliteError, quoteText } from '@quorumlite/wire'
import { ABSENT_CODES, isDuplicate, isTemporary } from './delivery-errors.ts'
import { PAYLOAD_BYTES_MAX } from './message.ts'

/**
 * The effect of a message: statements that run atomically in one database. The statements for
 * consecutive messages may run in the same transaction.
 */
export interface MessageEffect {
  readonly database: string
  readonly statements: readonly StatementInput[]
}

/**
 * Maps each message kind to a function that returns the message's effect. `from` is the name of the
 * source database. A handler may be called more than once for the same message, even in different
 * processes, and must return the same target database every time. If a handler throws, the message
 * is parked: it stays in the outbox, marked as failed.
 */
export type MessageHandlers<Messages = Record<string, unknown>> = {
  readonly [Kind in keyof Messages]: (payload: Messages[Kind], from: string) => MessageEffect
}

export interface DeliveryParts {
  readonly database: (name: string) => Database
  readonly handlers: MessageHandlers
  /** How long an inbox keeps the record of a message. */
  readonly keepMs: number
  readonly onParked: (error: QuorumliteError) => void
  /** For each source, the target of each message that is parked because its target was absent. */
  readonly parkedTargets: Map<string, Map<string, string | undefined>>
}

/** `won` if this process has deleted or parked a message, `lost` if another one was faster. */
export type DeliveryOutcome = 'empty' | 'won' | 'lost'

type OutboxRow = Record<'id' | 'source' | 'kind' | 'payload', string>
type Message = OutboxRow & MessageEffect
/** A waiting message, or only the id and the error of a parked one. */
type ReadRow = OutboxRow & { readonly error: string | null }

const ID_LENGTH_MAX = 64
/** How many parked messages of a source can hold back later ones. The newest ones count. */
const PARKED_ROWS_MAX = 10_000
const READ_BYTES_MAX = PAYLOAD_BYTES_MAX + 1024 + PARKED_ROWS_MAX * 2 * ID_LENGTH_MAX
/**
 * Reads at most ?1 waiting messages. All but the first have to fit into ?2 bytes. Between them are
 * the messages that were parked because their target was absent.
 */
const READ_OLDEST = `with oldest as (
    select rowid as n, 256 + ifnull(octet_length(payload), 0) as bytes from quorumlite_outbox
    where error is null order by rowid limit ?1),
  summed as (select n, bytes, sum(bytes) over (order by n) as total from oldest),
  taken as materialized (select n from summed where total <= ?2 or total = bytes)
  select id, source, kind, payload, error from (
    select rowid as n, id, source, kind, payload, error from quorumlite_outbox where rowid in taken
    union all
    select * from (select rowid, id, null, null, null, error from quorumlite_outbox
      where rowid < (select max(n) from taken) and octet_length(id) <= ${ID_LENGTH_MAX}
        and error in (${ABSENT_CODES.map(quoteText).join()})
      order by rowid desc limit ${PARKED_ROWS_MAX}))
  order by n`
const READ_MESSAGE = 'select id, source, kind, payload from quorumlite_outbox where id = ?'
const COUNT_WAITING = 'select count(*) as count from quorumlite_outbox where error is null'
const PARK = 'update quorumlite_outbox set error = ? where id is ? and error is null'
const DELETE = 'delete from quorumlite_outbox where id in (select value from json_each(?))'
/** The key includes the source, so that no tenant can suppress a message of another one. */
const RECORD = 'insert into quorumlite_inbox (source, id) select ?, value from json_each(?)'
const FIND_RECORDED = `select id from quorumlite_inbox
  where source = ? and id in (select value from json_each(?))`
/**
 * A query for the `number` and `time` of the last record that was received until `time`. It is a binary
 * search, because the times have no index. The limit ends it among rowids whose difference overflows.
 */
const lastRecordUntil = (
  time: string,
): string => `with recursive search(low, high, until, time) as (
    select (select min(rowid) from quorumlite_inbox), (select max(rowid) from quorumlite_inbox), ${time}, null
    union all
    select iif(received_at <= until, record.rowid + 1, low),
      iif(received_at <= until, high, low + (high - low) / 2 - 1),
      until, iif(received_at <= until, received_at, time)
    from search cross join quorumlite_inbox as record
    where low <= high and record.rowid = (select min(rowid) from quorumlite_inbox where rowid >= low + (high - low) / 2)
    limit 66)
  select low - 1 as number, time from search where low > high`
/**
 * Each of ?2 messages deletes up to eight records that are older than ?1 ms, so an inbox shrinks without
 * a timer. Their age is counted by the rule of `clockUncertaintyMs`, whose result is ?3.
 */
const EXPIRE = `with trusted as (${lastRecordUntil('unixepoch() - ?3 / 1000.0')}),
    expired as materialized (${lastRecordUntil('(select time from trusted) - ?1 / 1000.0')})
  delete from quorumlite_inbox where rowid in (
    select n from expired cross join (select rowid as n, received_at from quorumlite_inbox order by rowid limit 8 * ?2)
    where n < number and received_at < time - ?3 / 1000.0)`

/**
 * Delivers or parks up to `limit` of the oldest messages of a database. If it throws, a later call
 * may succeed.
 *
 * @param isLate returns true from the moment at which further messages should be left to a later call
 */
export async function deliverOldest(
  from: string,
  limit: number,
  isLate: () => boolean,
  parts: DeliveryParts,
): Promise<DeliveryOutcome> {
  const rows = await readOutbox<ReadRow>(parts.database(from), READ_OLDEST, [
    limit,
    PAYLOAD_BYTES_MAX,
  ])
  if (rows.length === 0) return 'empty'
  // During a rollout, a process of the next release may have the handler.
  const unknownAt = rows.findIndex(
    ({ kind, error }) => error === null && !Object.hasOwn(parts.handlers, kind),
  )
  if (unknownAt === rows.findIndex(({ error }) => error === null))
    throw new Error(`${describe(rows[unknownAt]!)} has no handler`)
  const batch = new MessageBatch(from, isLate, parts)
  return (await batch.deliver(unknownAt < 0 ? rows : rows.slice(0, unknownAt))) ? 'won' : 'lost'
}

/** Counts the messages of a database that are neither delivered nor parked. */
export async function countWaiting(source: Database): Promise<number> {
  const [row] = await readOutbox<{ count: number | bigint }>(source, COUNT_WAITING, [])
  return Number(row?.count ?? 0)
}

async function readOutbox<T>(
  source: Database,
  sql: string,
  params: (number | string)[],
): Promise<T[]> {
  try {
    return await source.query<T>(sql, params, { rowsBytesMax: READ_BYTES_MAX })
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
    if (error.code === 'DATABASE_NOT_FOUND') return []
    if (error.message.includes('no such table: quorumlite_outbox')) return []
    throw error
  }
}

/** Delivers messages of one source. Consecutive ones with the same target share a transaction. */
class MessageBatch {
  readonly #from: string
  readonly #isLate: () => boolean
  readonly #parts: DeliveryParts
  /** The messages that have taken effect, by this process or by another one. */
  readonly #delivered: Message[] = []
  /** The targets for which an earlier message is parked because they were absent, with its error. */
  readonly #absent = new Map<string, string>()
  #hasParked = false

  constructor(from: string, isLate: () => boolean, parts: DeliveryParts) {
    this.#from = from
    this.#isLate = isLate
    this.#parts = parts
  }

  /** Resolves with whether this process has deleted or parked any of the messages. */
  async deliver(rows: readonly ReadRow[]): Promise<boolean> {
    const targets = await this.#readParkedTargets(rows)
    const run: Message[] = []
    for (const row of rows) {
      if (row.error !== null) {
        await this.#apply(run.splice(0))
        const target = targets.get(row.id)
        if (target !== undefined) this.#absent.set(target, row.error)
        continue
      }
      let message: Message
      try {
        message = this.#toMessage(row)
      } catch (cause) {
        await this.#apply(run.splice(0))
        await this.#park(row, cause)
        continue
      }
      if (message.database !== run[0]?.database) await this.#apply(run.splice(0))
      run.push(message)
    }
    await this.#apply(run)
    if (this.#delivered.length === 0) return this.#hasParked
    const source = this.#parts.database(this.#from)
    const { changes } = await source.execute(DELETE, [idsOf(this.#delivered)])
    return changes > 0 || this.#hasParked
  }

  /**
   * Finds the targets of the parked messages by calling their handlers, because an outbox must not
   * reveal targets to its tenant. Each message is read only once.
   */
  async #readParkedTargets(rows: readonly ReadRow[]): Promise<Map<string, string | undefined>> {
    const { parkedTargets, database } = this.#parts
    const known = parkedTargets.get(this.#from)
    const targets = new Map<string, string | undefined>()
    for (const { id, error } of rows) {
      if (error === null) continue
      if (known?.has(id)) targets.set(id, known.get(id))
      else {
        const [row] = await readOutbox<OutboxRow>(database(this.#from), READ_MESSAGE, [id])
        targets.set(id, row && this.#targetOf(row))
      }
    }
    if (targets.size > 0) parkedTargets.set(this.#from, targets)
    else parkedTargets.delete(this.#from)
    return targets
  }

  #targetOf(row: OutboxRow): string | undefined {
    try {
      return Object.hasOwn(this.#parts.handlers, row.kind)
        ? this.#toMessage(row).database
        : undefined
    } catch {
      // A message whose handler fails has no target, and so holds back no other message.
      return undefined
    }
  }

  /** Once true, this stays true, so that no message overtakes one that was skipped. */
  get #hasEnded(): boolean {
    return (this.#delivered.length > 0 || this.#hasParked) && this.#isLate()
  }

  #toMessage(row: OutboxRow): Message {
    const { id, source, kind, payload } = row
    if (source !== this.#from) {
      const text = `the message was sent by database ${quote(source)}, so this database may be a copy of it`
      throw new QuorumliteError('INVALID_ARGUMENT', text)
    }
    if (typeof id !== 'string' || id.length > ID_LENGTH_MAX)
      throw new QuorumliteError(
        'MALFORMED',
        `invalid message ID: expected a string of at most ${ID_LENGTH_MAX} characters`,
      )
    const effect = this.#parts.handlers[kind]!(JSON.parse(payload), source)
    if (typeof effect?.database !== 'string' || !Array.isArray(effect.statements)) {
      // The rejection of an async handler must not end the process.
      Promise.resolve(effect).catch(() => undefined)
      throw new TypeError(
        'a message handler must return { database, statements } and cannot be async',
      )
    }
    return { ...row, database: effect.database, statements: effect.statements }
  }

  /**
   * Applies messages that have one target. If their transaction fails, it applies each half by
   * itself, so a message is parked only if it fails alone.
   */
  async #apply(run: readonly Message[]): Promise<void> {
    const [first] = run
    if (!first || this.#hasEnded) return
    if (this.#absent.has(first.database)) return this.#parkBehind(run)
    const { keepMs } = this.#parts
    try {
      await this.#parts
        .database(first.database)
        .batch([
          { sql: RECORD, params: [this.#from, idsOf(run)] },
          { sql: EXPIRE, params: [keepMs, run.length, clockUncertaintyMs(keepMs)] },
          ...run.flatMap(({ statements }) => statements),
        ])
      this.#delivered.push(...run)
    } catch (cause) {
      if (isTemporary(cause)) throw cause
      if (run.length === 1 && !isDuplicate(cause)) {
        const code = ABSENT_CODES.find(
          (it) => cause instanceof QuorumliteError && cause.code === it,
        )
        if (code) this.#absent.set(first.database, code)
        return this.#park(first, cause)
      }
      if (run.length === 1) return void this.#delivered.push(...run)
      const rest = isDuplicate(cause) ? await this.#skipRecorded(first.database, run) : run
      const half = rest.length < run.length ? 0 : run.length >> 1
      await this.#apply(rest.slice(0, half))
      await this.#apply(rest.slice(half))
    }
  }

  async #parkBehind(run: readonly Message[]): Promise<void> {
    for (const message of run) {
      const code = this.#absent.get(message.database) as ErrorCode
      const text = `an earlier message to database ${quote(message.database)} is parked with ${code}`
      const hint = 'Retry or delete the parked messages, oldest first.'
      await this.#park(message, new QuorumliteError(code, text, { hint }))
    }
  }

  /** Notes the messages that their target has received before, and returns the others. */
  async #skipRecorded(database: string, run: readonly Message[]): Promise<Message[]> {
    const target = this.#parts.database(database)
    const rows = await target.query<{ id: string }>(FIND_RECORDED, [this.#from, idsOf(run)])
    const recorded = new Set(rows.map(({ id }) => id))
    this.#delivered.push(...run.filter(({ id }) => recorded.has(id)))
    return run.filter(({ id }) => !recorded.has(id))
  }

  async #park(row: OutboxRow, cause: unknown): Promise<void> {
    if (isTemporary(cause)) throw cause
    if (this.#hasEnded) return
    // Only the code is stored, because the sender must not learn about the target from the text.
    const code = cause instanceof QuorumliteError ? cause.code : 'HANDLER_FAILED'
    const { changes } = await this.#parts.database(this.#from).execute(PARK, [code, row.id])
    if (changes === 0) return
    this.#hasParked = true
    const text = `${describe(row)} in database '${this.#from}' failed and was parked: ${String(cause)}`
    this.#parts.onParked(new QuorumliteError('MESSAGE_PARKED', text, { cause }))
  }
}

function idsOf(messages: readonly Message[]): string {
  return JSON.stringify(messages.map(({ id }) => id))
}

function describe({ id, kind }: OutboxRow): string {
  return `message ${quote(id)} of kind ${quote(kind)}`
}

function quote(value: unknown): string {
  return JSON.stringify(String(value).slice(0, ID_LENGTH_MAX))
}

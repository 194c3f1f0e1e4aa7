import { Admission, type AdmittedCall, type Clock, sleep } from '@quorumlite/runtime'
import {
  CONCURRENT_TRANSACTIONS_MAX,
  type ErrorCode,
  isOverloaded,
  overloaded,
  QuorumliteError,
} from '@quorumlite/wire'
import { WriteError } from '../api/write-error.ts'
import type { Deadline } from '../timing/deadline.ts'
import { type Slot, Slots } from '../timing/slots.ts'

/** An internal option of a write that admission control must let through, such as a lease renewal. */
export const NEVER_SHED: unique symbol = Symbol.for('quorumlite.neverShed')

/** A refusal takes up to this long, so that a caller that retries at once cannot block the thread. */
const REFUSAL_DELAY_MS = 10
/** This many read-only transactions of a database may always run at once, and as many concurrent ones. */
const SLOTS_MIN = 8
/** The caller of a call that ends with one of these codes has stopped waiting. */
const ABANDONED_CODES: ReadonlySet<ErrorCode | undefined> = new Set([
  'TIMEOUT',
  'TRANSACTION_TIMEOUT',
  'ABORTED',
] as const)

/** A `begin` is a transaction that waits for the write lock, and then has the database to itself. */
type CallKind = 'query' | 'write' | 'begin' | 'concurrent'

interface TransactionMode {
  readonly database: string
  readonly readOnly: boolean
  readonly concurrent?: boolean | undefined
}

interface CallTerms {
  /** How long the call can wait. Default: the remaining time of its deadline. */
  readonly timeoutMs?: number
  /** Set for work that is counted, but never shed. */
  readonly isExempt?: boolean
  /** Takes over a call that has succeeded, but is not over. */
  readonly keep?: ((call: AdmittedCall) => void) | undefined
}

/**
 * The admission of one transaction. Only its BEGIN can be refused, so that is where the excess has to
 * wait: for the write lock, or for a slot if the transaction is read-only or concurrent. Such a
 * transaction also waits later, and is in the backlog during each of its waits. After a conflict it
 * begins again with the same admission, because only its last attempt is useful work.
 */
export interface TransactionAdmission {
  begin<T>(deadline: Deadline, work: () => Promise<T>): Promise<T>
  onStatement(): void
  during<T>(wait: Promise<T>): Promise<T>
  end(reason: QuorumliteError | undefined): void
}

const DEFAULT_TERMS: CallTerms = {}

/**
 * Admission control for the calls of one client. A client limits its requests in flight, so under
 * overload most calls wait here, where no node can see them.
 */
export class CallAdmission {
  readonly #clock: Clock
  /** Keyed by database. A key that included the kind would have to be built for every call. */
  readonly #admissions: Readonly<Record<CallKind, Admission>>
  /** Keyed by database, too. */
  readonly #slots: Readonly<Record<'query' | 'concurrent', Slots>>
  /** The calls that are refused together share their error, because each takes a stack trace. */
  readonly #refusals = new Map<string, QuorumliteError>()
  #refusalDelay: Promise<void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
    this.#admissions = {
      query: new Admission(clock),
      write: new Admission(clock),
      begin: new Admission(clock),
      concurrent: new Admission(clock),
    }
    this.#slots = {
      query: new Slots(clock, CONCURRENT_TRANSACTIONS_MAX, SLOTS_MIN),
      concurrent: new Slots(clock, CONCURRENT_TRANSACTIONS_MAX, SLOTS_MIN),
    }
  }

  /**
   * Runs `work` unless the database is overloaded. To shed a call that is already waiting, this ends
   * its deadline, which withdraws it from whichever queue it is in.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS; for a write, WriteError NOT_EXECUTED
   */
  async run<T>(
    kind: CallKind,
    database: string,
    deadline: Deadline,
    work: () => Promise<T>,
    { timeoutMs = deadline.remainingMs, isExempt = false, keep }: CallTerms = DEFAULT_TERMS,
  ): Promise<T> {
    if (deadline.reason) return work()
    const shed = (): void => {
      if (deadline.isSheddable) deadline.end(this.#refusal('query', database))
    }
    const admission = this.#admissions[kind]
    const call = admission.enter(database, { timeoutMs, isExempt, shed })
    if (!call) {
      const error = this.#refusal(kind, database)
      await this.#refusalDelay
      throw error
    }
    deadline.isSheddable = !isExempt
    try {
      const result = await work()
      if (keep) keep(call)
      else admission.leave(call, true, isAbandoned(deadline))
      return result
    } catch (error) {
      const isRefused = isRefusalOfNode(error)
      const isServed = !isRefused && !deadline.reason && !(error as QuorumliteError).retryable
      admission.leave(call, isServed, isAbandoned(deadline))
      throw isRefused ? this.#refusal(kind, database) : error
    } finally {
      deadline.isSheddable = false
    }
  }

  /**
   * Refuses a transaction before it is set up, which costs several times as much as this. Resolves
   * with the shared error, or returns undefined if the transaction may try to begin.
   */
  refuseEarly(mode: TransactionMode, timeoutMs: number): Promise<QuorumliteError> | undefined {
    const kind = kindOf(mode)
    if (!this.#admissions[kind].refuses(mode.database, timeoutMs)) return undefined
    const error = this.#refusal(kind, mode.database)
    return this.#refusalDelay!.then(() => error)
  }

  transaction(mode: TransactionMode): TransactionAdmission {
    const [kind, database] = [kindOf(mode), mode.database]
    if (kind === 'begin')
      return {
        begin: (deadline, work) => this.run(kind, database, deadline, work),
        onStatement: () => undefined,
        during: (wait) => wait,
        end: () => undefined,
      }
    const [admission, slots] = [this.#admissions[kind], this.#slots[kind]]
    let kept: AdmittedCall | undefined
    let slot: Slot | undefined
    let hasEnded = false
    const keep = (call: AdmittedCall): void => admission.suspend((kept = call))
    const inSlot = async <T>(deadline: Deadline, work: () => Promise<T>): Promise<T> => {
      const taken = slots.take(database, deadline)
      slot = taken instanceof Promise ? await taken : taken
      try {
        return await work()
      } finally {
        if (hasEnded) slot.release()
        else slot.pause()
      }
    }
    const during = <T>(wait: Promise<T>): Promise<T> => {
      const call = kept
      if (!call) return wait
      admission.resume(call)
      slot?.resume()
      return wait.finally(() => {
        admission.suspend(call)
        slot?.pause()
      })
    }
    return {
      begin: (deadline, work) =>
        kept
          ? during(work())
          : this.run(kind, database, deadline, () => inSlot(deadline, work), { keep }),
      onStatement: () => slot?.pause(),
      during,
      end(reason) {
        hasEnded = true
        slot?.release()
        const code = reason?.code
        const why =
          code === 'TRANSACTION_LOST' ? (reason?.cause as QuorumliteError | undefined)?.code : code
        const isGivenUp = ABANDONED_CODES.has(why)
        if (kept) admission.leave(kept, !isGivenUp && code !== 'TRANSACTION_LOST', isGivenUp)
      },
    }
  }

  #refusal(kind: CallKind, database: string): QuorumliteError {
    const key = `${kind} ${database}`
    const error = this.#refusals.get(key) ?? refusal(kind, database)
    this.#refusals.set(key, error)
    this.#refusalDelay ??= this.#delay()
    return error
  }

  async #delay(): Promise<void> {
    await sleep(this.#clock, REFUSAL_DELAY_MS)
    this.#refusalDelay = undefined
    this.#refusals.clear()
  }
}

function kindOf({ readOnly, concurrent }: TransactionMode): Exclude<CallKind, 'write'> {
  return readOnly ? 'query' : concurrent ? 'concurrent' : 'begin'
}

function isAbandoned({ reason }: Deadline): boolean {
  return reason !== undefined && ABANDONED_CODES.has(reason.code)
}

/** A write fails with the node's error only if no attempt can still run. */
function isRefusalOfNode(error: unknown): boolean {
  return error instanceof QuorumliteError && !error.retryable && isOverloaded(error)
}

function refusal(kind: CallKind, database: string): QuorumliteError {
  const cause = overloaded(database, true)
  if (kind !== 'write') return cause
  const message = `${cause.message} (the write was not executed, and never will be)`
  return new WriteError('NOT_EXECUTED', 'not-executed', message, { cause, hint: cause.hint })
}

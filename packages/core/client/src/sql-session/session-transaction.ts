// The states of the transaction of an SQL session, and how a BEGIN becomes a transaction of the driver.

import { onAbort } from '@quorumlite/runtime'
import type { BeginOptions } from '../api/options.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import type { BeginMode } from '../sql-text/parse-sql.ts'
import { ExplicitTransaction } from '../transactions/explicit-transaction.ts'
import { DEFERRED, type InternalBeginOptions } from '../transactions/transaction-plan.ts'
import { type CodedError, isDenied } from './session-errors.ts'
import type { SessionCall, SqlSessionOptions } from './session-options.ts'
import type { SessionSettings } from './session-settings.ts'

/** A transaction of the driver. */
export interface Open {
  readonly kind: 'open'
  readonly tx: OpenTransaction
  readonly controller?: AbortController
  /** Lets the signal of `beginOptions` abort the transaction, also between its statements. */
  readonly abortListener?: Disposable
  readonly isReadOnly?: boolean
  readonly isConcurrent?: boolean
  /** Set from a plain BEGIN that has become a concurrent one until its first statement. */
  mayBeDenied?: boolean
  /** The same as `tx`, after a plain BEGIN with `yieldsWhileReading`. */
  readonly deferred?: ExplicitTransaction
  /** Whether it outlasts the COMMIT of its block. */
  isHeld?: boolean
  /** Only a held transaction can be without a block. */
  block?: Block | undefined
}

/** A transaction as the SQL text sees it, from its BEGIN or first SAVEPOINT to its end. */
interface Block {
  /** Whether it has begun within a held transaction, where a savepoint stands for it. */
  readonly isNested: boolean
  readonly isReadOnly: boolean
  /** If SAVEPOINT has begun it, the names of its savepoints: releasing the first one commits. */
  readonly savepoints: string[] | undefined
}

/** A transaction has ended, and the sender of the statements may not know. */
export interface Failed {
  readonly kind: 'failed'
  readonly error: CodedError
  /**
   * What ends this state. ROLLBACK and COMMIT always do. After a failed BEGIN, so do another BEGIN
   * and the end of the `request`.
   */
  readonly until: 'rollback' | 'request'
  /** ROLLBACK must not report success, because a COMMIT may have taken effect. */
  readonly isInDoubt: boolean
}

/** Begins the transaction of the driver for a BEGIN in the `given` mode. */
export async function openTransaction(
  session: SqlSessionOptions,
  settings: SessionSettings,
  given: BeginMode | 'long',
  call: SessionCall,
): Promise<Open> {
  const { concurrent, long, signal } = session.beginOptions ?? {}
  const mode = given === 'deferred' && concurrent && !long ? 'concurrent' : given
  const controller = new AbortController()
  const isReadOnly = mode === 'readOnly'
  const options: BeginOptions = Object.assign(
    {},
    session.beginOptions,
    isReadOnly && call.readOptions,
    mode === 'long' && { long: true },
    mode === 'concurrent' && { long: false },
    { readOnly: isReadOnly, concurrent: mode === 'concurrent', signal: controller.signal },
  )
  const database = await session.database(call.signal)
  const mayYield = mode === 'deferred' && session.yieldsWhileReading
  const more: InternalBeginOptions = mayYield ? { [DEFERRED]: { clock: session.clock } } : {}
  const abortListener = onAbort(signal, () => controller.abort(signal?.reason))
  try {
    const tx = await abortingWith(call.signal, controller, () =>
      database.begin(settings.toOptions(options, more)),
    )
    if (mayYield && tx instanceof ExplicitTransaction)
      return { kind: 'open', tx, controller, abortListener, deferred: tx }
    const [isConcurrent, mayBeDenied] = [mode === 'concurrent', mode !== given]
    return {
      kind: 'open',
      tx,
      controller,
      abortListener,
      isReadOnly,
      isConcurrent,
      mayBeDenied,
    }
  } catch (error) {
    abortListener[Symbol.dispose]()
    controller.abort(error)
    if (given === 'deferred' && isDenied(error))
      return openTransaction(session, settings, 'readOnly', call)
    throw error
  }
}

/** A transaction outlasts its calls, so the signal of each can abort it only while that call runs. */
export async function abortingWith<R>(
  signal: AbortSignal | undefined,
  controller: AbortController | undefined,
  work: () => Promise<R>,
): Promise<R> {
  using _listener = onAbort(signal, () => controller?.abort(signal?.reason))
  return await work()
}

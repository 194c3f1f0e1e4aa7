import type {
  AttachOptions,
  Client,
  ConsistencyLevel,
  Database,
  OpenTransaction,
} from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import type { OutputMode } from './rendering/output-modes.ts'

export interface SessionOptions extends AttachOptions {
  readonly connect: (signal: AbortSignal) => Promise<Client>
  readonly database: string
  readonly consistency: ConsistencyLevel
  readonly mode: OutputMode
  readonly timer: boolean
  /** If it is raised, transactions run in a write thread. Default: that of the client. */
  readonly timeoutMs?: number | undefined
}

export interface Connecting {
  readonly client: Promise<Client>
  readonly abort: AbortController
}

/** `lost`: statements are rejected until COMMIT, ROLLBACK or BEGIN. They were meant to be part of the transaction. */
export type TransactionState =
  | { readonly kind: 'none' }
  | {
      readonly kind: 'open'
      readonly transaction: OpenTransaction
      readonly abort: AbortController
    }
  | { readonly kind: 'lost'; readonly error: QuorumliteError }

/** The settings, the client and the open transaction of a shell. */
export class Session {
  /** For reads outside transactions that can write. */
  readonly attach: AttachOptions['attach']
  consistency: ConsistencyLevel
  mode: OutputMode
  timer: boolean
  /** DROP TABLE then leaves child rows alone, also after an ON: see "Foreign keys" in docs/pragmas.md. */
  hadForeignKeysOff = false
  #database: string
  /** It remembers the pragmas of this shell. */
  #handle: Database | undefined
  readonly #connect: (signal: AbortSignal) => Promise<Client>
  readonly #timeoutMs: number | undefined
  #connecting: Connecting | undefined
  #client: Client | undefined
  #transaction: TransactionState = { kind: 'none' }

  constructor({ connect, database, attach, consistency, mode, timer, timeoutMs }: SessionOptions) {
    this.attach = attach
    this.#timeoutMs = timeoutMs
    this.#connect = connect
    this.#database = database
    this.consistency = consistency
    this.mode = mode
    this.timer = timer
  }

  /** Waits for the connection. `signal` ends the attempt. */
  async client(signal: AbortSignal): Promise<Client> {
    const { client, abort } = this.startConnecting()
    const onAbort = (): void => abort.abort(signal.reason)
    signal.addEventListener('abort', onAbort, { once: true })
    try {
      return await client
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  /** Begins to connect, unless that has begun or succeeded. After a failure, the next call tries again. */
  startConnecting(): Connecting {
    if (this.#connecting) return this.#connecting
    const abort = new AbortController()
    const client = this.#connect(abort.signal)
    client.then(
      (connected) => (this.#client = connected),
      () => (this.#connecting = undefined),
    )
    return (this.#connecting = { client, abort })
  }

  async db(signal: AbortSignal): Promise<Database> {
    this.#handle ??= (await this.client(signal)).database(this.#database)
    return this.#handle
  }

  /** Applies the PRAGMA `text` to later statements, except those of the open transaction. */
  async remember(
    text: string,
    { name, on }: { readonly name: string; readonly on: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    await (await this.db(signal)).execute(text, [], { signal })
    if (name === 'foreign_keys' && !on) this.hadForeignKeysOff = true
  }

  get database(): string {
    return this.#database
  }

  /** Continues in another database, with the initial pragmas. */
  use(database: string): void {
    this.#database = database
    this.#handle = undefined
    this.hadForeignKeysOff = false
  }

  get transactionState(): TransactionState['kind'] {
    return this.#transaction.kind
  }

  get leaderId(): number | undefined {
    return this.#client?.leaderId
  }

  /**
   * The open transaction, if there is one.
   *
   * @throws QuorumliteError if it was lost
   */
  get transaction(): OpenTransaction | undefined {
    const state = this.#transaction
    if (state.kind === 'none') return undefined
    if (state.kind === 'open') return state.transaction
    const { code, message } = state.error
    throw new QuorumliteError(code, `the statement was not executed: ${message}`, {
      cause: state.error,
      hint: 'Enter ROLLBACK to continue without the transaction, or BEGIN to start another one.',
    })
  }

  async begin(readOnly: boolean, signal: AbortSignal): Promise<void> {
    if (this.#transaction.kind === 'open') {
      throw new QuorumliteError('INVALID_ARGUMENT', 'a transaction is already open')
    }
    const abort = new AbortController()
    const onAbort = (): void => abort.abort(signal.reason)
    signal.addEventListener('abort', onAbort, { once: true })
    try {
      const { consistency, attach } = this
      // A person types the statements.
      const time = { durationMs: Infinity, signal: abort.signal }
      const timeoutMs = this.#timeoutMs
      const options = {
        readOnly,
        ...time,
        ...(timeoutMs && { timeoutMs }),
        ...(readOnly && { consistency, attach }),
      }
      const transaction = await (await this.db(signal)).begin(options)
      if (this.hadForeignKeysOff) {
        const [[isOn] = []] = await transaction.query('PRAGMA foreign_keys', [], { values: true })
        if (isOn) await transaction.execute('PRAGMA foreign_keys = OFF; PRAGMA foreign_keys = ON')
      }
      this.#transaction = { kind: 'open', transaction, abort }
    } catch (error) {
      abort.abort(error)
      // The next statements of a pasted text were meant to be part of the transaction.
      if (error instanceof QuorumliteError) this.#transaction = { kind: 'lost', error }
      throw error
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  async commit(): Promise<void> {
    const state = this.#end('COMMIT')
    if (state.kind === 'lost') throw state.error
    await state.transaction.commit()
  }

  async rollback(): Promise<void> {
    const state = this.#end('ROLLBACK')
    if (state.kind === 'open') await state.transaction.rollback()
  }

  /** To be called after a failed statement, which may have ended the transaction. */
  noteFailure(): void {
    const state = this.#transaction
    if (state.kind !== 'open' || !state.transaction.ended) return
    this.#transaction = { kind: 'lost', error: state.transaction.ended }
  }

  /** Aborts the open transaction. A single statement of it cannot be aborted. */
  interrupt(reason: Error): void {
    if (this.#transaction.kind === 'open') this.#transaction.abort.abort(reason)
  }

  /** Returns whether an open transaction was rolled back. */
  async close(): Promise<boolean> {
    const state = this.#transaction
    this.#transaction = { kind: 'none' }
    this.#connecting?.abort.abort()
    await this.#connecting?.client.catch(() => undefined)
    // The node rolls back the transactions of a closed connection.
    await this.#client?.close()
    return state.kind === 'open'
  }

  #end(statement: string): Exclude<TransactionState, { kind: 'none' }> {
    const state = this.#transaction
    if (state.kind === 'none') {
      throw new QuorumliteError('INVALID_ARGUMENT', `there is no transaction to ${statement}`)
    }
    this.#transaction = { kind: 'none' }
    return state
  }
}

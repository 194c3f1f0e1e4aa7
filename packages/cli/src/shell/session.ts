import type { AttachOptions, Client, ConsistencyLevel } from '@quorumlite/client'
import { originOf, SqlSession } from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'
import type { OutputMode } from '../rendering/output-modes.ts'

export interface SessionOptions extends AttachOptions {
  readonly connect: (signal: AbortSignal) => Promise<Client>
  readonly database: string
  readonly consistency: ConsistencyLevel
  readonly mode: OutputMode
  readonly timer: boolean
  /** The time limit of the statements in a transaction. Default: that of the client. */
  readonly timeoutMs?: number | undefined
}

export interface Connecting {
  readonly client: Promise<Client>
  readonly abort: AbortController
}

/** The state of a shell: its options, its client, and the SQL session in its current database. */
export class Session {
  /** For reads outside transactions that can write. */
  readonly attach: AttachOptions['attach']
  consistency: ConsistencyLevel
  mode: OutputMode
  timer: boolean
  #database: string
  #sql: SqlSession<SqlValue[]> | undefined
  readonly #connect: (signal: AbortSignal) => Promise<Client>
  readonly #timeoutMs: number | undefined
  #connecting: Connecting | undefined
  #client: Client | undefined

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
  async client(signal: AbortSignal | undefined): Promise<Client> {
    const { client, abort } = this.startConnecting()
    const onAbort = (): void => abort.abort(signal?.reason)
    signal?.addEventListener('abort', onAbort, { once: true })
    try {
      return await client
    } finally {
      signal?.removeEventListener('abort', onAbort)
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

  /** The SQL session. It connects when a statement first needs a node. */
  get sql(): SqlSession<SqlValue[]> {
    const timeoutMs = this.#timeoutMs
    return (this.#sql ??= new SqlSession({
      database: async (signal) => (await this.client(signal)).database(this.#database),
      statementOptions: { values: true },
      // The duration is unlimited, because a person types the statements. Any of them may be
      // slow, and an open transaction cannot move to a write thread.
      beginOptions: { long: true, durationMs: Infinity, ...(timeoutMs && { timeoutMs }) },
      foreignKeyRules: 'script',
    }))
  }

  get database(): string {
    return this.#database
  }

  /** Continues in another database, with the initial pragmas. */
  use(database: string): void {
    this.#database = database
    this.#sql = undefined
  }

  /** After a transaction is `lost`, statements are rejected until COMMIT, ROLLBACK or BEGIN. */
  get transactionState(): 'none' | 'open' | 'lost' {
    return this.sql.failure ? 'lost' : this.sql.transaction ? 'open' : 'none'
  }

  get isConnected(): boolean {
    return this.#client !== undefined
  }

  /** The time by the client's clock. Only for use if `isConnected`. */
  nowMs(): number {
    return originOf(this.#client!).clock.nowMs()
  }

  get leaderId(): number | undefined {
    return this.#client?.leaderId
  }

  /** Returns whether an open transaction was rolled back. */
  async close(): Promise<boolean> {
    const wasOpen = this.transactionState === 'open'
    this.#connecting?.abort.abort()
    await this.#connecting?.client.catch(() => undefined)
    // The node rolls back the transactions of a closed connection.
    await this.#client?.close()
    return wasOpen
  }
}

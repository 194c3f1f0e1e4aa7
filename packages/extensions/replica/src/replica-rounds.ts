// One round brings the file up to date with the commits made before it, or records why it could not.

import type { Database, OperationOptions } from '@quorumlite/client'
import { type Deadline, originOf } from '@quorumlite/client/internal'
import { catchUp, mayPass, readFeedContents } from '@quorumlite/feed'
import { retry } from '@quorumlite/runtime'
import { type Omission, QuorumliteError, quoteName } from '@quorumlite/wire'
import { CopiedSchema } from './copied-schema.ts'
import { fileErrorOf, type OpenNative } from './native-sqlite.ts'
import type {
  FileReplicaOptions,
  FileReplicaStatus,
  FileReplicaWarning,
} from './replica-options.ts'
import { WalTruncation } from './wal-truncation.ts'
import type { WriterClient } from './writer-client.ts'

export interface RoundsParts {
  readonly db: Database
  readonly file: WriterClient
  readonly open: OpenNative
  readonly options: FileReplicaOptions
  /** A deadline that ends when the replica stops. */
  readonly deadline: Deadline
}

/** A long backlog is committed in parts that take about this long, which a restart then keeps. */
const TRANSACTION_MS = 1000
/** The feed does not report new objects that it does not capture, so they are listed this often. */
const OMISSIONS_MS = 10_000
const RELOADS_MAX = 3
/** The feed's errors speak of cursors, which the user of a replica never sees. */
const RELOAD_REASONS: readonly (readonly [RegExp, string])[] = [
  [
    /grants, the granted columns/,
    "the tables or columns that the token may read have changed, or the database's history has",
  ],
  [/granted table was redefined/, 'a schema change has redefined a granted table'],
  [/next change is too large/, 'the next change is too large to send'],
  [/refers to a different history/, 'the database was replaced, or its change feed was restarted'],
  [/refers to a commit/, "the token's grants or the database's history have changed"],
  [/no longer retains/, 'the change feed no longer retains the changes that the file lacks'],
]

/** The file could not take a change, although nothing is wrong with its disk. */
class MismatchError extends Error {}

export class ReplicaRounds {
  readonly #parts: RoundsParts
  readonly #file: WriterClient
  readonly #wal: WalTruncation
  readonly #call: OperationOptions
  /** Reads through this handle leave a TIMELINE_CHANGED error for the application's own next call. */
  readonly #background: Database
  #rows = 0
  #omitted: readonly Omission[] = []
  #omissionsDueMs = -Infinity
  /** The last schema that was built in memory, as JSON, and what had to be left out of it. */
  #built: { readonly json: string; readonly omitted: readonly Omission[] } | undefined
  #error: QuorumliteError | undefined
  #isBlocked = false

  constructor(parts: RoundsParts) {
    this.#parts = parts
    this.#file = parts.file
    this.#wal = new WalTruncation(parts.file)
    this.#background = originOf(parts.db).background.database(parts.db.name)
    const abort = new AbortController()
    parts.deadline.onEnd(() => abort.abort())
    this.#call = { signal: abort.signal }
  }

  get status(): FileReplicaStatus {
    const { synced_at } = this.#file.state.stored
    const syncedAt = synced_at === null ? undefined : new Date(synced_at)
    const lagMs = syncedAt && Math.max(0, this.#parts.deadline.clock.wallMs() - syncedAt.getTime())
    return { syncedAt, lagMs, rows: this.#rows, omitted: this.#omitted, error: this.#error }
  }

  /** Makes the next round list what is omitted, even if that is not due yet. */
  expireOmissions(): void {
    this.#omissionsDueMs = -Infinity
  }

  /** Resolves with the error if the round has failed. Throws if the replica cannot go on. */
  async run(): Promise<QuorumliteError | undefined> {
    const { file, deadline } = this.#parts
    if (await file.call('hasMoved')) {
      const message = `${file.state.path} or its WAL was deleted or replaced while the replica was running`
      throw new QuorumliteError('REPLICA_FAILED', message, { hint: 'Start the replica again.' })
    }
    try {
      await this.#updateOrReload()
      this.#error = undefined
    } catch (cause) {
      deadline.throwIfEnded()
      this.#error = toReplicaError(cause, file.state.path, this.#parts.db.name)
      await this.#unlessFileFails(() => this.#recordFailure(this.#error!))
      if (isFinal(this.#error)) throw this.#error
    }
    if (!file.state.isOpen) await this.#unlessFileFails(() => this.#truncateWal())
    return this.#error
  }

  warn(warning: FileReplicaWarning): void {
    const { onWarning } = this.#parts.options
    if (onWarning) onWarning(warning)
    else process.emitWarning(`quorumlite: replicateToFile: ${warning.message}`)
  }

  async #updateOrReload(): Promise<void> {
    const file = this.#file
    if (!file.state.isOpen && !(await file.call('begin')))
      this.#warnOfReload('another program has modified the file')
    let reloads = false
    const update = async (): Promise<void> => {
      if (reloads) await file.call('beginReload')
      await this.#update()
    }
    await retry(update, {
      retryIf: (error, { failures }) => {
        // The feed invalidates a snapshot's cursor if, for example, the grants change during it.
        const isLost = error instanceof QuorumliteError && error.code === 'CURSOR_INVALID'
        if (!(isLost || error instanceof MismatchError) || failures === RELOADS_MAX) return false
        this.#warnOfReload(error.message)
        reloads = true
        return true
      },
    })
  }

  async #update(): Promise<void> {
    const { db, deadline, options } = this.#parts
    const [file, { clock }] = [this.#file, deadline]
    const startedAtMs = clock.wallMs()
    let commitDueMs = clock.nowMs() + TRANSACTION_MS
    const onLost = (error: QuorumliteError): void => this.#warnOfReload(error.message)
    for await (const batch of catchUp(db, { after: file.state.cursor, onLost, ...this.#call })) {
      this.#rows += await file.apply(batch).catch(throwAsMismatch)
      options.onProgress?.(this.status)
      if (!batch.consistent || clock.nowMs() < commitDueMs) continue
      await this.#commit(
        Math.max(Math.min(batch.timeMs, startedAtMs), +(this.status.syncedAt ?? 0)),
      )
      if (!(await file.call('begin')))
        throw new MismatchError('another program has modified the file')
      commitDueMs = clock.nowMs() + TRANSACTION_MS
    }
    await this.#commit(startedAtMs)
  }

  async #commit(syncedAtMs: number): Promise<void> {
    const [file, { clock }] = [this.#file, this.#parts.deadline]
    const isDue = file.state.hasChangedSchema || clock.nowMs() >= this.#omissionsDueMs
    const omitted = isDue ? await this.#findOmissions() : undefined
    if (omitted) await file.call('setOmitted', omitted)
    this.#wal.isDue ||= file.state.hasChangedSchema
    const synced_at = new Date(syncedAtMs).toISOString()
    await file.call('commit', { synced_at, error: null }).catch(throwAsMismatch)
    if (!omitted) return
    this.#omissionsDueMs = clock.nowMs() + OMISSIONS_MS
    const known = new Set(this.#omitted.map(describe))
    this.#omitted = omitted
    for (const message of omitted.map(describe))
      if (!known.has(message)) this.warn({ kind: 'omitted', message })
  }

  /** Builds the current schema in memory, to see what this SQLite does not accept. */
  async #findOmissions(): Promise<Omission[]> {
    const { reset, omitted } = await readFeedContents(this.#background, this.#call)
    const json = JSON.stringify(reset)
    if (json === this.#built?.json) return [...omitted, ...this.#built.omitted]
    const scratch = this.#parts.open(':memory:')
    try {
      const schema = new CopiedSchema(scratch)
      this.#built = { json, omitted: [...schema.reset(reset), ...schema.buildIndexes()] }
      return [...omitted, ...this.#built.omitted]
    } finally {
      scratch.close()
    }
  }

  async #recordFailure(error: QuorumliteError): Promise<void> {
    const file = this.#file
    const { isOpen, isConsistent, hasChangedSchema, stored } = file.state
    // A load that an outage has interrupted stays open, and continues in the next round.
    if (mayPass(error) && isOpen && (!isConsistent || hasChangedSchema)) return
    await file.call('rollBack')
    const isRefused = error.code === 'PERMISSION_DENIED' || error.code === 'CHANGES_NOT_ENABLED'
    const erases = isRefused && (await this.#hasForbiddenData())
    const text = `${error.message} (${error.code})`
    if (!erases && text === stored.error) return
    await file.call('begin')
    if (erases) await file.call('erase')
    this.#wal.isDue ||= erases
    await file.call('commit', { synced_at: erases ? null : stored.synced_at, error: text })
    if (!erases) return
    this.#omitted = []
    const message = 'removed all tables from the file, because the token may no longer read them'
    this.warn({ kind: 'erased', message, error })
  }

  /** Asks the cluster whether the token has lost access to anything in the file. */
  async #hasForbiddenData(): Promise<boolean> {
    for (const { table, columns } of await this.#file.call('listColumns')) {
      const sql = `select ${columns.map(quoteName).join(', ')} from main.${quoteName(table)} limit 0`
      try {
        await this.#background.query(sql, [], this.#call)
      } catch (error) {
        if ((error as QuorumliteError).code === 'PERMISSION_DENIED') return true
        // A table may have been dropped. After any other error, the next round asks again.
        if ((error as QuorumliteError).code !== 'SQL_ERROR') return false
      }
    }
    return false
  }

  async #truncateWal(): Promise<void> {
    const wasBlocked = this.#isBlocked
    this.#isBlocked = !(await this.#wal.run(this.#parts.deadline))
    if (wasBlocked || !this.#isBlocked) return
    const message =
      'a reader has a long-running transaction on the file. Until it ends, the WAL keeps growing, and removed data stays on disk'
    this.warn({ kind: 'blocked', message })
  }

  /** Runs work that a later round repeats if the file cannot be written now. */
  async #unlessFileFails(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!fileErrorOf(error)) throw error
      await this.#file.call('rollBack')
      this.#error ??= toReplicaError(error, this.#file.state.path, this.#parts.db.name)
    }
  }

  #warnOfReload(reason: string): void {
    const plain = RELOAD_REASONS.find(([pattern]) => pattern.test(reason))?.[1] ?? reason
    this.warn({ kind: 'reload', message: `reloading the file: ${plain}` })
  }
}

function throwAsMismatch(cause: unknown): never {
  const isWriterLost = cause instanceof QuorumliteError && cause.code === 'REPLICA_FAILED'
  if (isWriterLost || fileErrorOf(cause)) throw cause
  throw new MismatchError((cause as Error).message, { cause })
}

function describe({ type, name, reason }: Omission): string {
  return `omitted ${type} ${name}: ${reason}`
}

/** Whether the client cannot recover from an error. An administrator can resolve any other. */
function isFinal({ code, retryable }: QuorumliteError): boolean {
  if (code === 'WRONG_TIMELINE') return !retryable
  return /^(CLOSED|AUTHENTICATION_FAILED|WRONG_CLUSTER|PROTOCOL_VERSION)$/.test(code)
}

export function toReplicaError(cause: unknown, path: string, database: string): QuorumliteError {
  if (!(cause instanceof QuorumliteError)) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    return new QuorumliteError('REPLICA_FAILED', `could not update ${path}: ${reason}`, { cause })
  }
  const hints: Partial<Record<QuorumliteError['code'], string>> = {
    CHANGES_NOT_ENABLED: `Ask an administrator to run \`quorumlite changes enable --db ${database} --tables NAMES\`, with the tables that the file should contain.`,
    AUTHENTICATION_FAILED: `The token may have expired or been revoked. ${path} keeps its data: restart the replica with a valid token, or delete the file and its -wal file.`,
  }
  const hint = hints[cause.code]
  return hint ? new QuorumliteError(cause.code, cause.message, { cause, hint }) : cause
}

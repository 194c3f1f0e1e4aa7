import assert from 'node:assert'
import {
  PAGE_BYTES,
  QuorumliteError,
  failureToError,
  memoryLow,
  PLACEMENT_STATES,
  stateOf,
  toHex,
  type PutCommitRequest,
} from '@quorumlite/wire'
import type { SqlClient, Started, WriteCommand, WriteReport } from '@quorumlite/sql'
import type { Database } from '../state-machine/database-catalog.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { CommitProposer } from './commit-proposer.ts'
import type { CommitStages } from './commit-stages.ts'
import type { DraftProposer } from './draft-proposer.ts'
import {
  encodeMetadataOperation,
  memoryNeeded,
  type MetadataOperation,
} from './metadata-operations.ts'
import type { PendingWrite, PendingWrites } from './pending-writes.ts'
import { streamClosed } from './write-errors.ts'

export interface WriteRunnerOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly pending: PendingWrites
  readonly stages: CommitStages
  readonly commits: CommitProposer
  readonly drafts: DraftProposer
  /** Provides the first page and the checksum of a new database. */
  readonly blank: Started
  readonly onFailure: (cause: unknown) => void
}

/**
 * Runs the writes that `WriteService` has accepted. It sends each to the SQL worker, unless it only
 * changes metadata, and passes the outcome to `CommitProposer` or `DraftProposer`.
 */
export class WriteRunner {
  readonly #options: WriteRunnerOptions
  readonly #retry: (write: PendingWrite) => void

  /** @param retry gets each write whose commit was aborted, and decides whether it runs again */
  constructor(options: WriteRunnerOptions, retry: (write: PendingWrite) => void) {
    this.#options = options
    this.#retry = retry
  }

  run(write: PendingWrite): void {
    const { operation } = write
    switch (operation.kind) {
      case 'execute': {
        const { database, count, statements } = operation.writes
        const { statistics: update } = operation
        if (update)
          return this.#runIn(database, write, ({ id }) => ({
            kind: 'storeStatistics',
            database: id,
            update,
          }))
        return this.#runIn(database, write, (target) => ({
          kind: 'execute',
          database: target.id,
          timeoutMs: operation.timeoutMs ?? 0,
          count,
          statements,
          capture: operation.capture && {
            ...operation.capture,
            identity: this.#feedIdentityOf(target),
          },
          stream: operation.origin?.id,
          principal: operation.origin?.principal,
          isAdmin: operation.origin?.isAdminOf(database),
        }))
      }
      case 'import': {
        const { database, file } = operation
        return this.#runIn(database, write, (target) => ({
          kind: 'import',
          database: target.id,
          file,
          stream: operation.origin?.id,
          principal: operation.origin?.principal,
          isAdmin: operation.origin?.isAdminOf(database),
        }))
      }
      case 'commit':
        return this.#execute(write, {
          kind: 'commit',
          transaction: operation.transaction,
          grant: operation.grant,
        })
      case 'putCommit':
        return this.#putCommit(write, operation)
      default:
        return this.#changeMetadata(write, operation)
    }
  }

  /** A copy, a restore and a recovery change the identity of a database, but a move does not. */
  #feedIdentityOf({ id, placement }: Database): string {
    const { timelineId } = this.#options.state
    return placement?.feedIdentity ?? `${toHex(timelineId)}-${id}`
  }

  #putCommit(write: PendingWrite, { name, revision, pages, isChecked }: PutCommitRequest): void {
    const { state, commits } = this.#options
    const copy = state.databases.findCopy(name, revision)
    if (copy && PLACEMENT_STATES[stateOf(copy)].takesPages)
      return this.#execute(write, { kind: 'putCommit', database: copy.id, pages, isChecked })
    const message = `the copy of database '${name}' is no longer accepting pages`
    commits.reject(write, new QuorumliteError('PLACEMENT_CHANGED', message))
  }

  #runIn(name: string, write: PendingWrite, toCommand: (target: Database) => WriteCommand): void {
    const { state, commits } = this.#options
    const creates = write.operation.kind === 'import' && write.operation.create
    const database =
      state.databases.find(name) ?? (creates && state.databases.provisional.get(name))
    if (database) return this.#execute(write, toCommand(database))
    const error = state.databases.whyAbsent(name)
    if (error.retryable) this.#options.pending.fail(write, error)
    else commits.reject(write, error)
  }

  #execute(write: PendingWrite, command: WriteCommand): void {
    const { operation } = write
    const transfer = 'upload' in operation ? [operation.upload] : undefined
    this.#options.stages.begin(write)
    write.sqlRequestId = this.#options.sql.execute(command, write, this.#onReport, transfer)
    // The write may have been cancelled while it was held back, or before its commit was aborted.
    if (isCancelled(write)) this.#options.sql.interrupt(write.sqlRequestId)
  }

  readonly #onReport = (report: WriteReport, writes: readonly PendingWrite[]): void => {
    const { pending, commits, drafts, sql } = this.#options
    const first = writes[0]
    assert(first, 'a report concerns at least one write')
    // Writes that are no longer pending were failed when their term ended.
    if (!pending.has(first)) {
      if (report.kind === 'executed') commits.releaseResult(report)
      return
    }
    if (report.kind === 'executed' && report.draft) drafts.adopt(first, report, this.#retry)
    else if (report.kind === 'executed') commits.propose(writes, report, this.#retry)
    else if (report.kind === 'refused') this.#onRefused(first, failureToError(report.failure))
    else sql.expectEach(report, pending.split(first), this.#onReport)
  }

  #onRefused(write: PendingWrite, error: QuorumliteError): void {
    const { pending, commits } = this.#options
    // The final error of a draft is recorded in the log, so that a late copy of the request does not
    // run once the disk has room.
    const isFinal = error.code === 'DISK_LOW' && !error.retryable
    if (error.code === 'NOT_EXECUTED' || isFinal) return commits.reject(write, error)
    if (error.code !== 'CANCELLED') return pending.fail(write, error)
    if (isCancelled(write)) return commits.reject(write, error)
    // A revocation has stopped the write. The error is retryable, because the driver may have
    // another token by now.
    pending.fail(write, streamClosed())
  }

  /**
   * Proposes an operation that runs no SQL. If it adds a database, the leader first checks its own
   * memory: every node needs that memory when the entry is applied, and cannot refuse it then.
   */
  #changeMetadata(write: PendingWrite, operation: MetadataOperation): void {
    const { state, sql, pending, commits, blank } = this.#options
    const propose = (): void => {
      const body = encodeMetadataOperation(operation, write.request, blank)
      commits.proposeMetadata(write, body, this.#retry)
    }
    const bytes = memoryNeeded(operation, state.databases)
    if (bytes === 0) return propose()
    sql.ask({ kind: 'measureMemory', skipsDatabases: true }, (report) => {
      if (!pending.has(write) || report.kind !== 'memory') return
      if (bytes <= report.growthBytes) return propose()
      const pagesLeft = Math.floor(report.growthBytes / PAGE_BYTES)
      commits.reject(
        write,
        memoryLow(`creating another database requires ${bytes} bytes of memory`, pagesLeft),
      )
    })
  }
}

function isCancelled({ cancelled, request }: PendingWrite): boolean {
  return cancelled?.has(request.sequenceNumber) ?? false
}

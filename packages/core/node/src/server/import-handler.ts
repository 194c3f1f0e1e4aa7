import { checkImportSize, type UploadedFile } from '@quorumlite/sql'
import {
  checkDatabaseName,
  PAGE_BYTES,
  QuorumliteError,
  type ImportChunk,
  type ImportProgress,
  type ImportRequest,
  type RequestKey,
} from '@quorumlite/wire'
import { notLeader } from '../replica/raft/not-leader.ts'
import type { Replica } from '../replica/replica.ts'
import type { Respond } from '../replica/writes/pending-writes.ts'
import type { UploadTarget } from './quotas/upload-disk.ts'
import type { Uploads } from './quotas/uploads.ts'
import { checkRequestKey } from './request-validation.ts'
import { DONE, type Responder } from './responder.ts'

const PROGRESS_INTERVAL_MS = 250
/**
 * A client cancels its own import when that makes no progress. The node does so this much later, in
 * case the client is gone.
 */
const CALLER_GRACE_MS = 1_000

/** The uploads of one client stream, and the imports that use them. */
export class ImportHandler {
  readonly #replica: Replica
  readonly #uploads: Uploads

  constructor(replica: Replica, uploads: Uploads) {
    this.#replica = replica
    this.#uploads = uploads
  }

  /**
   * Adds a chunk to an upload. The chunk of a file is acknowledged only when it is written, so the
   * disk sets the pace of the client.
   */
  append(chunk: ImportChunk, responder: Responder): void {
    const target = chunk.database === undefined ? undefined : this.#targetOf(chunk.database)
    if (target) this.#admit(target, chunk.offset + chunk.data.length)
    const answer = (): void => responder.send(DONE)
    const written = this.#uploads.append(chunk, target)
    if (written) written.then(answer, (cause: unknown) => responder.fail(cause))
    else answer()
  }

  /**
   * Imports an uploaded file. `idleMs` is for how long the import may make no progress; 0 means no
   * limit. If the promise rejects, no response was sent, and the caller has to send the error.
   */
  async run(
    request: RequestKey,
    { database, upload, create, ifEmpty }: ImportRequest,
    idleMs: number,
    responder: Responder,
    respond: Respond,
  ): Promise<void> {
    const { state, writes } = this.#replica
    const origin = responder.stream
    const uploaded = this.#uploads.takeFile(upload, responder)
    origin.attribute(responder, database, 'writes', uploaded.bytes)
    checkRequestKey(request)
    if (create) checkDatabaseName(database)
    const file = { ...(await uploaded.finish()), ifEmpty }
    writes.provisional.hold(database)
    try {
      // Creating the database first is idempotent, so it needs no sequence number.
      if (create && !state.databases.find(database) && !origin.hasLoginEnded)
        await writes.createInternally(database, true)
      // The client's permission may have been revoked in the meantime.
      if (origin.hasLoginEnded)
        throw new QuorumliteError(
          'UNAVAILABLE',
          'the client stream was closed before the import could start',
        )
    } catch (error) {
      writes.provisional.release(database)
      throw error
    }
    writes.submit(request, { kind: 'import', database, file, create, origin }, (...outcome) => {
      writes.provisional.release(database)
      respond(...outcome)
    })
    this.#watch(request, file, idleMs, responder)
    this.#replica.wake()
  }

  #targetOf(database: string): UploadTarget {
    const { databases } = this.#replica.state
    return { database, pagesMax: databases.find(database)?.pagesMax || databases.defaultPagesMax }
  }

  /** Refuses a file as soon as it is known that it cannot be imported here. */
  #admit({ pagesMax }: UploadTarget, bytes: number): void {
    const { raft, state, writes } = this.#replica
    if (raft.role !== 'leader') throw notLeader(raft, state)
    // A new leader skips the checks until it accepts writes, because its state may be outdated.
    if (writes.term === 0) return
    checkImportSize(Math.floor(bytes / PAGE_BYTES), pagesMax)
  }

  /**
   * Reports the progress of an import until it is answered. Withdraws the import if it makes no
   * progress for `idleMs`.
   */
  #watch(request: RequestKey, file: UploadedFile, idleMs: number, responder: Responder): void {
    const { clock, writes } = this.#replica
    const pagesTotal = Math.floor(file.bytes / PAGE_BYTES)
    let lastSteps = 0
    let advancedMs = clock.nowMs()
    const look = (): void => {
      timer = clock.setTimer(PROGRESS_INTERVAL_MS, look)
      const draft = writes.draftOf(request)
      const pagesRead = Atomics.load(file.pagesRead, 0) >>> 0
      const steps = pagesRead + (draft?.pagesDone ?? 0)
      if (steps > lastSteps) {
        advancedMs = clock.nowMs()
        // The count is capped, because the check of the file reads some pages several times.
        const pagesDone = Math.min(draft?.pagesDone ?? pagesRead, pagesTotal)
        const progress: ImportProgress = { isReplicating: !!draft, pagesDone, pagesTotal }
        responder.sendProgress(progress)
      } else if (idleMs > 0 && clock.nowMs() - advancedMs > idleMs + CALLER_GRACE_MS) {
        advancedMs = clock.nowMs()
        writes.submit(request, { kind: 'outcome' }, () => undefined)
        this.#replica.wake()
      }
      lastSteps = steps
    }
    let timer = clock.setTimer(PROGRESS_INTERVAL_MS, look)
    responder.whenAnswered(() => timer.cancel())
  }
}

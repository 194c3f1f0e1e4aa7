import type { Timer } from '@quorumlite/runtime'
import {
  CHUNK_CREDIT_MAX,
  QuorumliteError,
  type ActivityWait,
  type BackupRequest,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { encodeBackup } from '../replica/checkpoint/encode-backup.ts'
import type { Responder } from './responder.ts'

/** While a backup is open, the disk keeps the pages that later checkpoints replace. */
const IDLE_MS_MAX = 5 * 60_000
const STALL_CHECK_MS = 250

/** Sends a checkpoint to a client as it grants credit. The SQL worker is not involved, so evicted databases stay evicted. */
export class BackupStream {
  readonly #replica: Replica
  readonly #request: BackupRequest
  readonly #responder: Responder
  #credit: number
  #hasFailed = false
  #wake: () => void = () => undefined
  /** Set until the first chunk. */
  #stallCheck: Timer | undefined

  constructor(replica: Replica, request: BackupRequest, responder: Responder) {
    this.#replica = replica
    this.#request = request
    this.#responder = responder
    this.#credit = Math.min(request.window, CHUNK_CREDIT_MAX)
  }

  /** Answers the request, with chunks or with an error. */
  start(timeoutMs: number): void {
    this.#checkStall()
    if (this.#hasFailed) return
    this.#run(timeoutMs).catch((cause: unknown) => {
      this.interrupt(cause)
      this.#replica.snapshots.onReadFailed(cause)
    })
  }

  /** Resolves after the last chunk. */
  async #run(timeoutMs: number): Promise<void> {
    const { reads, snapshots, state, nodeId } = this.#replica
    const { stale } = this.#request
    const consistency = stale ? 'stale' : 'linearizable'
    await new Promise<void>((resolve, reject) =>
      reads.wait({ consistency, stalenessMaxMs: 0 }, timeoutMs, resolve, reject),
    )
    using pinned = await snapshots.pinCheckpoint(stale ? 0 : state.appliedIndex)
    const position = reads.positionAt(pinned.checkpoint.index)
    const { bytesTotal, chunks } = await this.#responder.stream.tasks.run(() =>
      encodeBackup(pinned),
    )
    let offset = 0
    for await (const data of chunks) {
      this.#stallCheck?.cancel()
      await this.#waitForCredit()
      if (this.#hasFailed) return
      this.#credit--
      const last = offset + data.length === bytesTotal
      const value = { offset, data, last, bytesTotal, position, nodeId }
      await this.#responder.sendChunk({ kind: 'exportChunk', value })
      offset += data.length
    }
  }

  grantCredit(chunks: number): void {
    this.#credit = Math.min(this.#credit + chunks, CHUNK_CREDIT_MAX)
    if (this.#credit > 0) this.#wake()
  }

  cancel(): void {
    this.interrupt(new QuorumliteError('ABORTED', 'the backup was cancelled'))
  }

  /** What the backup waits for; undefined while it runs. */
  get progress(): ActivityWait | undefined {
    return this.#credit === 0 ? 'client' : undefined
  }

  /** Fails the backup at once, also while it waits for the disk. */
  interrupt(error: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#stallCheck?.cancel()
    this.#wake()
    this.#responder.fail(error)
  }

  async #waitForCredit(): Promise<void> {
    if (this.#credit === 0 && !this.#hasFailed) {
      const timer = this.#replica.clock.setTimer(IDLE_MS_MAX, () =>
        this.interrupt(
          new QuorumliteError('TIMEOUT', `the backup was not read for ${IDLE_MS_MAX} ms`),
        ),
      )
      await new Promise<void>((resolve) => (this.#wake = resolve))
      timer.cancel()
    }
  }

  /** The checkpoint needs the disk and the SQL worker. Without a chunk, the backup can still move to another node. */
  #checkStall(): void {
    const { stalls, clock } = this.#replica
    if (stalls.stall) this.interrupt(stalls.refusal('it cannot write a checkpoint'))
    else this.#stallCheck = clock.setTimer(STALL_CHECK_MS, () => this.#checkStall())
  }
}

import type { Deadline } from '@quorumlite/client/internal'
import { backoffMs } from '@quorumlite/runtime'
import type { WriterClient } from './writer-client.ts'

const WAL_BYTES_MAX = 64 * 2 ** 20
const PAUSES = { firstMs: 250, maxMs: 8000 }
const POLL_MS = 10

/**
 * Empties the WAL when it has grown, or may contain removed data. That needs a moment in which no
 * reader uses the WAL. If read transactions overlap, the moment comes only while the replica pauses
 * its writes: https://sqlite.org/wal.html#avoiding_excessively_large_wal_files
 */
export class WalTruncation {
  /** Whether the WAL may contain removed data. That is possible on startup, after a crash. */
  isDue = true
  readonly #file: WriterClient
  /** The number of pauses since the last truncation. */
  #pauses = 0
  /** The WAL frame at which a reader has blocked the last attempt. */
  #blockedAt: number | undefined

  constructor(file: WriterClient) {
    this.#file = file
  }

  /** Call it between transactions. Resolves with false if a reader is blocking the truncation. */
  async run(deadline: Deadline): Promise<boolean> {
    if (!this.isDue && (await this.#file.call('walBytes')) < WAL_BYTES_MAX) return true
    let blockedAt = await this.#file.call('truncateWal')
    // A pause is useless while the same transaction remains open.
    if (blockedAt !== undefined && blockedAt !== this.#blockedAt) {
      const pauseMs = backoffMs(++this.#pauses, PAUSES)
      for (let ms = 0; blockedAt !== undefined && ms < pauseMs; ms += POLL_MS) {
        await deadline.sleep(POLL_MS)
        blockedAt = await this.#file.call('truncateWal')
      }
    }
    this.#blockedAt = blockedAt
    if (blockedAt !== undefined) return false
    this.#pauses = 0
    this.isDue = false
    return true
  }
}

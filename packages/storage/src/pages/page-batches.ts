// Copies pages into rows, and groups them into batches of limited size.

import assert from 'node:assert/strict'

import type { Index } from '@quorumlite/raft'

import { addChecksum } from '../rows/checksummed-row.ts'
import { pageKey } from '../rows/keys.ts'
import { allocatePageRow, PAGE_HASH_BYTES } from '../rows/rows.ts'
import type { PageWrite } from '../storage.ts'
import type { NumberedBatch } from '../write-sequencer.ts'

/** Small, because appends use the same disk. */
const PAGE_BATCH_BYTES = 256 * 1024

interface PageRow {
  readonly key: Uint8Array
  /** Undefined deletes the row. */
  readonly row: Uint8Array | undefined
}

export interface PageBatch {
  readonly pageCount: number
  putInto(batch: NumberedBatch): void
}

export class PageBatches implements Iterable<PageBatch> {
  readonly #rows: readonly PageRow[]

  /**
   * `changedIndex`: default for pages that do not have their own. `deletion`: either deletes the
   * rows of deleted pages, or writes tombstones, which hide pages of the generation that the
   * batches are merged into.
   */
  constructor(
    group: number,
    generation: number,
    pages: readonly PageWrite[],
    changedIndex: Index,
    deletion: 'delete' | 'tombstone' = 'delete',
  ) {
    this.#rows = pages.map(({ database, pgno, data, hash, changedIndex: own = changedIndex }) => {
      assert(database > 0 && pgno > 0, 'databases and pages are numbered from 1')
      const key = pageKey(group, generation, database, pgno)
      if (data === undefined) {
        return { key, row: deletion === 'tombstone' ? tombstone(own) : undefined }
      }
      assert(hash?.length === PAGE_HASH_BYTES, 'a page has a hash')
      return { key, row: allocatePageRow({ hash, data, changedIndex: own }) }
    })
  }

  *[Symbol.iterator](): Generator<PageBatch> {
    let start = 0
    let bytes = 0
    for (const [position, { row }] of this.#rows.entries()) {
      bytes += row?.length ?? 0
      if (bytes >= PAGE_BATCH_BYTES || position === this.#rows.length - 1) {
        yield batchOf(this.#rows.slice(start, position + 1))
        start = position + 1
        bytes = 0
      }
    }
  }
}

function tombstone(changedIndex: Index): Uint8Array {
  const data = new Uint8Array(0)
  return allocatePageRow({ hash: new Uint8Array(PAGE_HASH_BYTES), data, changedIndex })
}

function batchOf(rows: readonly PageRow[]): PageBatch {
  return {
    pageCount: rows.length,
    putInto(batch) {
      for (const { key, row } of rows) {
        if (row === undefined) {
          batch.del(key)
        } else {
          addChecksum(key, row, batch.number)
          batch.put(key, row)
        }
      }
    },
  }
}

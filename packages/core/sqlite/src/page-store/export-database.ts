// Exports a database as a file that any SQLite can open.
import { setRollbackMode } from '../conversion/file-header.ts'
import { PAGE_BYTES } from '../module/abi.ts'
import type { PinnedVersion } from './pinned-version.ts'

const CHUNK_PAGES = 64

/**
 * Yields the file in chunks of up to 256 KiB, which are copies. Do not release the pin before the
 * last chunk. The file is in rollback-journal mode, so that it can be opened on a read-only medium.
 *
 * @example
 * using pin = store.pin()
 * for (const chunk of exportDatabase(pin)) writeSync(file, chunk)
 */
export function* exportDatabase(pin: PinnedVersion): Generator<Uint8Array, void, undefined> {
  for (let first = 1; first <= pin.pageCount; first += CHUNK_PAGES) {
    const pages = Math.min(CHUNK_PAGES, pin.pageCount - first + 1)
    const chunk = new Uint8Array(pages * PAGE_BYTES)
    for (let index = 0; index < pages; index++) {
      const page = pin.page(first + index)
      if (page !== undefined) chunk.set(page, index * PAGE_BYTES)
    }
    if (first === 1) setRollbackMode(chunk)
    yield chunk
  }
}

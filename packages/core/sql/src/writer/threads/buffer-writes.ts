import type { ScratchFile } from '@quorumlite/sqlite'

const BUFFER_BYTES = 64 * 1024

/**
 * Joins writes that continue each other. SQLite makes three writes for each page of a journal, and
 * a system call costs more than copying a page. The error of a write may be thrown by a later call.
 */
export function bufferWrites(file: ScratchFile): ScratchFile {
  const buffer = new Uint8Array(BUFFER_BYTES)
  let [start, used] = [0, 0]
  const flush = (): void => {
    if (used > 0) file.write(buffer.subarray(0, used), start)
    used = 0
  }
  return {
    read(into, offset) {
      // A read before the buffered bytes may be beyond the end of the file until they are written.
      flush()
      file.read(into, offset)
    },
    write(bytes, offset) {
      if (offset !== start + used || used + bytes.length > BUFFER_BYTES) flush()
      if (bytes.length >= BUFFER_BYTES) return file.write(bytes, offset)
      if (used === 0) start = offset
      buffer.set(bytes, used)
      used += bytes.length
    },
    close: () => file.close(),
  }
}

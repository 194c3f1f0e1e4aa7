// Errors of writes that exceed a size limit.

import { limitExceeded, type QuorumliteError } from './errors.ts'
import { PAGE_BYTES } from './limits.ts'

const MIB = 1024 * 1024

export function sizeOf(pages: number): string {
  return `${((pages * PAGE_BYTES) / MIB).toFixed(1)} MiB`
}

/** `pages`: the size of the database, or the size that it would have. */
export function databaseFull(name: string, pages: number, pagesMax: number): QuorumliteError {
  return limitExceeded(
    'DATABASE_FULL',
    'databaseBytesMax',
    `database '${name}' has reached its limit: ${sizeOf(pages)} (${pages} pages) of at most ${sizeOf(pagesMax)} (${pagesMax} pages)`,
    {
      hint: `Delete rows (then VACUUM makes it smaller), or raise the limit: 'quorumlite databases limit SIZE ${name}', or setSizeLimit() of a client.`,
    },
  )
}

/** `room`: pages by which databases may still grow. */
export function memoryLow(what: string, room: number): QuorumliteError {
  return limitExceeded(
    'MEMORY_LOW',
    'memoryBytesMax',
    `${what}; in the memory of the leader databases can grow by ${sizeOf(room)} (${room} pages)`,
  )
}

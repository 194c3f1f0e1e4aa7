import type { ScratchFile } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'

/**
 * Returns a copy-on-write view of an uploaded file. Changed pages go to a scratch file, because the
 * upload has to stay as it is in case its load runs again. No read or write may span two pages.
 */
export function openChangedFile(read: ScratchFile['read'], create: () => ScratchFile): ScratchFile {
  const written = new Set<number>()
  let changes: ScratchFile | undefined
  return {
    read(into, offset) {
      if (written.has(Math.floor(offset / PAGE_BYTES))) changes!.read(into, offset)
      else read(into, offset)
    },
    write(bytes, offset) {
      changes ??= create()
      changes.write(bytes, offset)
      written.add(offset / PAGE_BYTES)
    },
    close: () => changes?.close(),
  }
}

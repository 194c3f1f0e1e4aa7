import type { ScratchFile } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'

/**
 * An uploaded file with changed pages, which are in a scratch file: the upload has to stay as it is,
 * since its load may run again. No read or write spans two pages.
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

import { closeSync, openSync, readSync, statfsSync, unlinkSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { ScratchFile } from '@quorumlite/sqlite'
import type { ScratchDisk } from './scratch-files.ts'

/**
 * Scratch files in a directory. Each is unlinked as soon as it is open, so the system frees it when
 * its thread or its process ends. `thread` keeps the names of threads apart.
 */
export function directoryScratchDisk(directory: string, thread: number): ScratchDisk {
  let count = 0
  return {
    create: () => createFile(join(directory, `scratch-${thread}-${++count}`)),
    freeBytes: () => {
      const { bavail, bsize } = statfsSync(directory)
      return bavail * bsize
    },
  }
}

function createFile(path: string): ScratchFile {
  const fd = openSync(path, 'w+', 0o600)
  unlinkSync(path)
  const transfer = (call: typeof readSync, bytes: Uint8Array, offset: number): void => {
    for (let done = 0; done < bytes.length;) {
      const count = call(fd, bytes, done, bytes.length - done, offset + done)
      if (count === 0) throw new Error(`${path} ends at byte ${offset + done}`)
      done += count
    }
  }
  return {
    read: (into, offset) => transfer(readSync, into, offset),
    write: (bytes, offset) => transfer(writeSync as typeof readSync, bytes, offset),
    close: () => closeSync(fd),
  }
}

import { closeSync, openSync, readSync, statfsSync, unlinkSync, writeSync } from 'node:fs'
import { open, statfs, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { ScratchFile } from '@quorumlite/sqlite'
import { bufferWrites } from './buffer-writes.ts'
import type { ScratchDisk, UploadFile } from './scratch-disk-types.ts'

/**
 * Scratch files in a directory. Each is unlinked as soon as it is open, so the system frees it when
 * its thread or its process ends. `thread` keeps the names of threads apart.
 */
export function directoryScratchDisk(directory: string, thread: number | 'upload'): ScratchDisk {
  let count = 0
  const nextPath = (): string => join(directory, `scratch-${thread}-${++count}`)
  return {
    create: () => bufferWrites(createFile(nextPath())),
    createUpload: () => createUpload(directory, nextPath()),
    readUpload,
    freeBytes: () => {
      const { bavail, bsize } = statfsSync(directory)
      return bavail * bsize
    },
  }
}

function createFile(path: string): ScratchFile {
  const fd = openSync(path, 'w+', 0o600)
  unlinkSync(path)
  return {
    read: (into, offset) => transfer(readSync, fd, into, offset),
    write: (bytes, offset) => transfer(writeSync as typeof readSync, fd, bytes, offset),
    close: () => closeSync(fd),
  }
}

async function createUpload(directory: string, path: string): Promise<UploadFile> {
  const file = await open(path, 'w+', 0o600)
  await unlink(path).catch(async (cause: unknown) => {
    await file.close()
    throw cause
  })
  return {
    id: file.fd,
    async write(bytes, offset) {
      for (let done = 0; done < bytes.length;)
        done += (await file.write(bytes, done, bytes.length - done, offset + done)).bytesWritten
    },
    freeBytes: () => statfs(directory).then(({ bavail, bsize }) => bavail * bsize),
    close: () => file.close(),
  }
}

/** The id of an upload is its file descriptor, which all threads of the process share. */
function readUpload(fd: number, into: Uint8Array, offset: number): void {
  try {
    transfer(readSync, fd, into, offset)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EBADF') throw error
    // Deno lets a thread use only the descriptors that it has opened itself.
    const own = openSync(`/dev/fd/${fd}`, 'r')
    try {
      transfer(readSync, own, into, offset)
    } finally {
      closeSync(own)
    }
  }
}

function transfer(call: typeof readSync, fd: number, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length;) {
    const count = call(fd, bytes, done, bytes.length - done, offset + done)
    if (count === 0) throw new Error(`unexpected end of file at byte ${offset + done}`)
    done += count
  }
}

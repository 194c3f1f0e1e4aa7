// Local sockets that belong to a directory. Only one process can listen on each, and the system
// releases it when that process ends. So they serve as locks, which Node lacks, and let other
// processes reach the holder.
//
// The socket is named after the inode of the directory, and is not a file in it: `fs.cp` and many
// backup jobs fail at a socket, and some volumes cannot have one.

import { closeSync, constants, openSync, rmSync, statSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'

/** A socket of a directory on which this thread listens. */
export interface DirectorySocket {
  /** Stops listening. Open connections stay open. */
  close(): void
}

/** A sandbox may forbid local sockets, and other runtimes lack some kinds. */
export type SocketRefusal = 'taken' | 'unsupported'

const CONNECTIONS_MAX = 1_024
/** Versions of Node differ in how they pad a shorter abstract name. */
const ABSTRACT_NAME_LENGTH = 107
/** A flag of `open` on macOS and the BSDs, which takes the lock of `flock`. */
const O_EXLOCK = 0x20

/**
 * Listens on the socket of an existing directory that has this purpose. It does not keep the thread
 * running.
 */
export async function listenInDirectory(
  directory: string,
  purpose: string,
  accept: (socket: Socket) => void,
): Promise<DirectorySocket | SocketRefusal> {
  const descriptors: number[] = []
  const release = (): void => {
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor)
  }
  try {
    // While the directory is open, no other one can get its inode, even if it is deleted.
    if (process.platform !== 'win32') descriptors.push(openSync(directory, 'r'))
    const path = pathOf(directory, purpose)
    if (path.startsWith('/')) {
      // The file of a socket outlasts its process, and may be replaced only under a lock.
      const { O_CREAT, O_RDWR, O_NONBLOCK } = constants
      descriptors.push(openSync(`${path}.lock`, O_CREAT | O_RDWR | O_NONBLOCK | O_EXLOCK, 0o600))
      rmSync(path, { force: true })
    }
    const server = createServer((socket) => accept(socket.on('error', () => undefined)))
    server.maxConnections = CONNECTIONS_MAX
    // Without `exclusive`, the workers of node:cluster would share one socket.
    await new Promise<void>((resolve, reject) =>
      server.on('error', reject).listen({ path, exclusive: true }, resolve),
    )
    server.unref()
    return {
      close() {
        server.close()
        release()
      },
    }
  } catch (error) {
    release()
    const { code } = error as NodeJS.ErrnoException
    return code === 'EADDRINUSE' || code === 'EAGAIN' ? 'taken' : 'unsupported'
  }
}

/** Connects to a socket of `listenInDirectory`. Resolves with undefined if nothing listens there. */
export function connectInDirectory(
  directory: string,
  purpose: string,
): Promise<Socket | undefined> {
  return new Promise<Socket | undefined>((resolve) => {
    const socket: Socket = connect(pathOf(directory, purpose), () => resolve(socket))
    socket.on('error', () => resolve(undefined))
  }).catch(() => undefined)
}

function pathOf(directory: string, purpose: string): string {
  const { dev, ino } = statSync(directory, { bigint: true })
  const name = `quorumlite-${dev}-${ino}-${purpose}`
  if (process.platform === 'linux') return `\0${name.padEnd(ABSTRACT_NAME_LENGTH, '-')}`
  return process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : `/tmp/${name}`
}

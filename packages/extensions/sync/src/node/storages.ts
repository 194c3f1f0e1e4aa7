// The storages of Node. All devices of a thread share one instance of wa-sqlite.

import { existsSync } from 'node:fs'
import { readFile, realpath } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createDirectory } from '@quorumlite/runtime'
import { rule } from '@quorumlite/wire'
import { Factory } from 'wa-sqlite'
import createModule from 'wa-sqlite/dist/wa-sqlite.mjs'
import { MemoryVFS } from 'wa-sqlite/src/examples/MemoryVFS.js'
import type { DeviceStorage } from '../api/storage.ts'
import { SyncError } from '../api/sync-error.ts'
import { connectWaSqlite, type WaSqliteModule } from '../sqlite/wa-sqlite-connection.ts'
import { createFileVfs, removeFile } from './file-vfs.ts'
import { lockDirectory } from './lock-directory.ts'

interface Engine {
  readonly module: WaSqliteModule
  /** The files of the VFS `memory`, by their names. */
  readonly memoryFiles: Map<string, unknown>
}

let engine: Promise<Engine> | undefined
let openings = 0
/** The directories of the open devices, by the keys under which the VFS `file` finds them. */
const directories = new Map<string, string>()

/**
 * Stores each synced database in a subdirectory of `directory`, named after the database. Missing
 * directories are created. A mutation is written to disk before its call resolves. SQLite runs on
 * the calling thread.
 *
 * You can copy a database's directory, or restore it from a backup, while the database is closed.
 *
 * @example
 * const synced = await openSynced({ url, name: 'team-7', mutations, storage: file('data') })
 */
export function file(directory: string): DeviceStorage {
  return {
    async open(name) {
      const problem = rule.problemOfPath(directory)
      if (problem) throw new SyncError('INVALID_ARGUMENT', `the storage directory ${problem}`)
      const { module } = await (engine ??= loadEngine())
      await createDirectory(join(directory, name))
      const deviceDirectory = await realpath(join(directory, name))
      const pathOf = (it: string): string => join(deviceDirectory, `${it}.db`)
      const unlock = await lockDirectory(deviceDirectory)
      const key = String(openings++)
      directories.set(key, deviceDirectory)
      return {
        async connect(it) {
          const connection = await connectWaSqlite(module, `${key}/${it}.db`, 'file', pathOf(it))
          try {
            // A commit to the WAL takes one sync. With an exclusive lock, it needs no shared memory.
            await connection.runScript(
              'pragma locking_mode = exclusive; pragma journal_mode = wal; pragma synchronous = full; pragma temp_store = memory',
            )
            return connection
          } catch (error) {
            await connection.close()
            throw error
          }
        },
        remove(it) {
          // SQLite ignores a WAL or a journal whose database is empty.
          for (const suffix of ['', '-wal', '-journal']) removeFile(pathOf(it) + suffix)
          return Promise.resolve()
        },
        areDeleted: () => Promise.resolve(!existsSync(pathOf('queue'))),
        close() {
          directories.delete(key)
          return unlock()
        },
      }
    },
  }
}

/**
 * Stores databases in memory, which is useful for tests and caches. The data is still there if you
 * reopen a database with the same storage object. Pending mutations are lost when the process
 * exits.
 *
 * @example
 * const synced = await openSynced({ url, name: 'team-7', mutations, storage: memory() })
 */
export function memory(): DeviceStorage {
  // Closed files are kept here and not in the VFS, so that they are freed with this storage.
  const closedFiles = new Map<string, unknown[] | 'open'>()
  const names = ['queue', 'data-0', 'data-1']
  return {
    async open(name) {
      const { module, memoryFiles } = await (engine ??= loadEngine())
      const kept = closedFiles.get(name) ?? []
      if (kept === 'open')
        throw new SyncError('STORAGE_LOCKED', `database '${name}' is already open`)
      closedFiles.set(name, 'open')
      const prefix = `${openings++}/`
      for (const [i, it] of kept.entries()) if (it) memoryFiles.set(prefix + names[i], it)
      return {
        async connect(it) {
          const connection = await connectWaSqlite(module, prefix + it, 'memory')
          await connection.runScript('pragma journal_mode = memory')
          return connection
        },
        remove: (it) => Promise.resolve(void memoryFiles.delete(prefix + it)),
        close() {
          closedFiles.set(
            name,
            names.map((it) => memoryFiles.get(prefix + it)),
          )
          for (const it of names) memoryFiles.delete(prefix + it)
          return Promise.resolve()
        },
      }
    },
  }
}

async function loadEngine(): Promise<Engine> {
  const path = createRequire(import.meta.url).resolve('wa-sqlite/dist/wa-sqlite.wasm')
  const module = (await createModule({ wasmBinary: await readFile(path) })) as WaSqliteModule
  const api = Factory(module)
  const memoryVfs = new MemoryVFS() as unknown as SQLiteVFS & {
    mapNameToFile: Map<string, unknown>
  }
  api.vfs_register(memoryVfs, false)
  api.vfs_register(createFileVfs('file', directories), false)
  return { module, memoryFiles: memoryVfs.mapNameToFile }
}

/**
 * A browser's storage in IndexedDB.
 *
 * @module quorumlite/sync/indexed-db
 */

import createModule from 'wa-sqlite/dist/wa-sqlite-async.mjs'
import type { DeviceFiles } from '../../api/storage.ts'
import { SyncError } from '../../api/sync-error.ts'
import { platform } from '../platform.ts'
import {
  type BrowserModule,
  type BrowserStorage,
  connectWith,
  containerOf,
} from './browser-storage.ts'
import { IndexedDbVfs } from './indexed-db-vfs.ts'

/**
 * Keeps the copy in IndexedDB, for browsers and windows that lack OPFS. It is slower than `opfs()`,
 * and its build of SQLite is twice as large.
 *
 * @example
 * serveSynced({ mutations, storage: indexedDb() })
 */
export function indexedDb(): BrowserStorage {
  return {
    allowsTakeover: true,
    async load() {
      if (!platform.indexedDB) throw new SyncError('UNSUPPORTED', 'this browser has no IndexedDB')
      const module = (await createModule()) as BrowserModule
      return { open: (name) => openFiles(module, containerOf(name)) }
    },
  }
}

async function openFiles(module: BrowserModule, database: string): Promise<DeviceFiles> {
  const vfs = await IndexedDbVfs.open(database)
  module.registerVFS(vfs, false)
  return {
    connect: (file) => connectWith(module, file, vfs.name, 'pragma journal_mode = memory'),
    remove: (file) => vfs.remove(file),
    areDeleted: () => Promise.resolve(vfs.isDeleted),
    close: () => Promise.resolve(vfs.close()),
  }
}

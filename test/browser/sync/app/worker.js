// A worker with a real storage and a small cache, which can stop at a chosen point to be killed.

import { indexedDb } from '@quorumlite/sync/indexed-db'
import { opfs } from '@quorumlite/sync/opfs'
import { serveSynced } from '@quorumlite/sync/worker'
import { mutations } from './mutations.js'

let point
let port

addEventListener('message', ({ data, ports }) => {
  if (data.point) {
    ;({ point } = data)
    ;[port] = ports
    port.postMessage('armed')
  } else if (data.storage) {
    if (data.storage === 'missing opfs') delete globalThis.FileSystemSyncAccessHandle
    const storage = data.storage === 'indexedDb' ? indexedDb() : opfs()
    const mistake = data.storage === 'misspelled option' && { localScheme: '' }
    serveSynced({
      mutations,
      storage: withStops(storage),
      generatedKeys: ['item'],
      retryMaxMs: 200,
      ...mistake,
    })
  }
})

// `{ write: n }` stops in the middle of a commit, before its nth write to the browser's storage.
for (const [type, method] of [
  [FileSystemSyncAccessHandle, 'write'],
  [IDBObjectStore, 'put'],
]) {
  const original = type.prototype[method]
  type.prototype[method] = function (...args) {
    if (point?.write !== undefined && --point.write === 0) {
      port.postMessage('stopped')
      for (;;);
    }
    return original.apply(this, args)
  }
}

/** `{ after }` stops after the first statement that matches this pattern. */
async function passPoint(sql) {
  if (!point?.after?.test(sql)) return
  // IndexedDB writes in the background. This waits for what it has been given, as a later kill would.
  for (const { name } of await indexedDB.databases()) {
    const { result } = await eventOf(indexedDB.open(name), 'success')
    await eventOf(result.transaction(result.objectStoreNames, 'readwrite'), 'complete')
  }
  port.postMessage('stopped')
  await new Promise(() => {})
}

function eventOf(target, type) {
  return new Promise((resolve) => target.addEventListener(type, () => resolve(target)))
}

function withStops(storage) {
  const watch = async (connection) => {
    await connection.runScript('pragma cache_size = 10')
    for (const method of ['run', 'runMany', 'runScript']) {
      const original = connection[method].bind(connection)
      connection[method] = async (sql, ...rest) => {
        const result = await original(sql, ...rest)
        await passPoint(sql)
        return result
      }
    }
    return connection
  }
  const open = async (loaded, name) => {
    const files = await loaded.open(name)
    return { ...files, connect: (file) => files.connect(file).then(watch) }
  }
  return {
    ...storage,
    load: () => storage.load().then((loaded) => ({ open: (name) => open(loaded, name) })),
  }
}

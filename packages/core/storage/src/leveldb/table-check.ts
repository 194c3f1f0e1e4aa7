// Verifies tables in a separate thread: it takes about a second for each few hundred megabytes, and
// would block the thread that starts the node.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { stat } from 'node:fs/promises'

import { startWorker } from '@quorumlite/runtime'
import { findTableCorruption } from './leveldb-table.ts'

/**
 * Tables with fewer bytes than this in total are verified in the calling thread, which is faster
 * than starting another one.
 */
const THREAD_BYTES_MIN = 8 * 1024 * 1024

export interface TableCheck {
  readonly file: string
  /** Why the table is corrupt. Undefined if all its blocks match their checksums. */
  readonly corruption: string | undefined
}

/** Returns the results in the order of the files. Rejects if a file cannot be read. */
export async function* checkTables(files: readonly string[]): AsyncGenerator<TableCheck> {
  if ((await totalBytes(files)) < THREAD_BYTES_MIN) {
    for (const file of files) yield checkTable(file)
    return
  }
  yield* checkInThread(files)
}

/**
 * Verifies one table file. It reads synchronously and reuses one buffer for all files, which is
 * faster. Blocking does no harm, because large checks have a thread of their own.
 */
export function checkTable(file: string): TableCheck {
  const descriptor = openSync(file, 'r')
  try {
    const length = fstatSync(descriptor).size
    if (buffer.length < length) buffer = Buffer.allocUnsafeSlow(length)
    let read = 0
    for (let count = -1; count !== 0 && read < length; read += count) {
      count = readSync(descriptor, buffer, read, length - read, read)
    }
    return { file, corruption: findTableCorruption(buffer.subarray(0, read)) }
  } finally {
    closeSync(descriptor)
  }
}

let buffer = Buffer.alloc(0)

/**
 * If the thread ends early, for example for lack of memory, this thread verifies the remaining
 * files.
 */
async function* checkInThread(files: readonly string[]): AsyncGenerator<TableCheck> {
  const entry = new URL('../../dist/leveldb/table-check-entry.js', import.meta.url)
  const worker = startWorker(entry, { workerData: files })
  const arrived: TableCheck[] = []
  let ended = false
  let wake: () => void = () => undefined
  const end = (): void => {
    ended = true
    wake()
  }
  worker.on('message', (check: TableCheck) => {
    arrived.push(check)
    wake()
  })
  worker.on('error', end)
  worker.on('exit', end)
  try {
    for (const file of files) {
      if (arrived.length === 0 && !ended) await new Promise<void>((resolve) => (wake = resolve))
      yield arrived.shift() ?? checkTable(file)
    }
  } finally {
    await worker.terminate()
  }
}

async function totalBytes(files: readonly string[]): Promise<number> {
  const sizes = await Promise.all(files.map(async (file) => (await stat(file)).size))
  return sizes.reduce((sum, size) => sum + size, 0)
}

// An export reuses the name of a file that it has deleted while another export has it open. Windows
// may keep that name reserved, in which case the later export fails instead.
//
// @module-tag posix

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Database } from '@quorumlite/client'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { exportToFile } from '../../../packages/cli/src/export-to-file.ts'

let directory: string

beforeEach(() => {
  directory = makeDirectory('exports')
})

afterEach(() => {
  removeDirectory(directory)
})

/** A database that returns each chunk when the test allows it. */
function databaseOf(byte: number, chunks: number, next: () => Promise<void>): Database {
  const stream = {
    head: () => Promise.resolve({ bytesTotal: chunks, nodeId: 1, position: { index: byte } }),
    async *[Symbol.asyncIterator]() {
      for (let i = 0; i < chunks; i++) {
        await next()
        yield new Uint8Array([byte])
      }
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  }
  return { export: () => stream } as unknown as Database
}

it('of concurrent exports to one file the last one is complete, and the others fail', async () => {
  const file = join(directory, 'backup.db')
  let goOn!: () => void
  const isOtherDone = new Promise<void>((resolve) => {
    goOn = resolve
  })
  let begun = 0
  const slow = databaseOf(2, 4, () => (++begun < 3 ? Promise.resolve() : isOtherDone))
  const first = exportToFile(slow, file, { replace: true })
  await expect.poll(() => begun).toBe(3)
  const quick = databaseOf(1, 8, () => Promise.resolve())
  await exportToFile(quick, file, { replace: true })
  goOn()
  await expect(first).rejects.toThrow(/another export/)
  expect([...readFileSync(file)]).toEqual(Array.from({ length: 8 }, () => 1))
  expect(readdirSync(directory)).toEqual(['backup.db'])
})

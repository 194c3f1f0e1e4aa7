// @module-tag posix

import { appendFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDescriptorShortage } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { openKeepingLogs } from '../../../packages/core/storage/src/leveldb/keep-logs.ts'
import { verifyLevelDirectory } from '../../../packages/core/storage/src/leveldb/leveldb-directory.ts'
import { openLevelDirectory } from '../../../packages/core/storage/src/open-storage.ts'
import { directoryForTest } from '../../support/directories.ts'

const KEY = Uint8Array.of(1)

test.each([
  ['has skipped', true],
  ['may have skipped', false],
])('a log that LevelDB %s for lack of descriptors is recovered next time', async (_, skips) => {
  const location = directoryForTest()
  const open = async () => {
    const level = openLevelDirectory(location)
    await level.open()
    return level
  }
  for (const value of [1, 2]) {
    await using level = await openKeepingLogs(location, open)
    await level.put(KEY, Uint8Array.of(value))
  }
  const openDuringShortage = async () => {
    // To LevelDB, a log that it cannot open is like an empty one.
    for (const name of readdirSync(location).filter((it) => skips && it.endsWith('.log'))) {
      rmSync(join(location, name))
      writeFileSync(join(location, name), '')
    }
    const level = await open()
    if (skips) appendFileSync(join(location, 'LOG'), 'Ignoring error IO error: Too many open files')
    else rmSync(join(location, 'LOG'))
    return level
  }
  await expect(openKeepingLogs(location, openDuringShortage)).rejects.toSatisfy(
    isDescriptorShortage,
  )

  await verifyLevelDirectory(location)
  await using level = await openKeepingLogs(location, open)
  expect([...(await level.get(KEY))!]).toEqual([2])
  expect(readdirSync(location).filter((name) => name.endsWith('.kept'))).toEqual([])
})

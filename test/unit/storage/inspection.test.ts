// The offline inspection of directories and file systems that are out of the ordinary.

import { promises, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { inspectStorage, openStorage } from '@quorumlite/storage'
import { ClassicLevel } from 'classic-level'
import { expect, test } from 'vitest'
import { fingerprint } from '../../../packages/core/storage/src/leveldb/leveldb-directory.ts'
import { failSystemCall } from '../../support/fail-system-call.ts'

test('a storage is inspected also where files cannot be linked', async () => {
  using directory = temporaryDirectory()
  const { location } = directory
  // The second start moves the rows of the first to a table.
  for (let i = 0; i < 2; i++) await (await openStorage({ location })).close()
  const expected = await inspectStorage(location)
  expect(expected.tables).toBeGreaterThan(0)
  failSystemCall('link', 'EPERM')
  expect(await inspectStorage(location)).toEqual({ ...expected, findings: [] })
  expect(promises.link).toHaveBeenCalled()
})

test('a directory that cannot be written is named, and not reported as damaged', async () => {
  using directory = temporaryDirectory()
  const { location } = directory
  await (await openStorage({ location })).close()
  failSystemCall('mkdtemp', 'EROFS')
  await expect(inspectStorage(location)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(location),
  })
})

test('a database without rows is a finding, and does not become a new storage', async () => {
  using directory = temporaryDirectory()
  const level = new ClassicLevel(directory.location)
  await level.open()
  await level.close()
  const before = readdirSync(directory.location)
  expect((await inspectStorage(directory.location)).findings).toMatchObject([
    { code: 'STORAGE_DAMAGED', message: expect.stringContaining('it is empty') },
  ])
  expect(readdirSync(directory.location)).toEqual(before)
})

test('only a missing directory passes for an empty one', async () => {
  using directory = temporaryDirectory()
  const path = join(directory.location, 'other')
  const empty = await fingerprint(directory.location)
  expect(await fingerprint(path)).toBe(empty)
  writeFileSync(path, '')
  await expect(fingerprint(path)).rejects.toMatchObject({ code: 'ENOTDIR' })
})

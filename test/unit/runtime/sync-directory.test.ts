import { join, relative } from 'node:path'
import { createDirectory } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

test('the parent of each new directory is synced, and no other one', async () => {
  const root = directoryForTest('directories')
  const syncedFor = async (location: string): Promise<string[]> => {
    const synced: string[] = []
    await createDirectory(location, async (parent) => void synced.push(relative(root, parent)))
    return synced
  }
  expect(await syncedFor(join(root, 'a/b/c/'))).toEqual([join('a', 'b'), 'a', ''])
  expect(await syncedFor(join(root, 'a/b'))).toEqual([])
  expect(await syncedFor(relative('.', join(root, 'a/d')))).toEqual(['a'])
})

import { DATABASES_MAX } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { StoreDirectory } from '../../../../packages/core/node/src/host/store-directory.ts'

test('it remembers as many withdrawn names as a snapshot can replace, and no more', () => {
  const directory = new StoreDirectory<number>()
  for (let i = 0; i <= DATABASES_MAX; i++) {
    directory.update(`tenant-${i}`, 1)
    directory.update(`tenant-${i}`, undefined)
  }
  const withCode = (code: string): unknown => expect.objectContaining({ code })
  expect(() => directory.get('tenant-0')).toThrow(withCode('DATABASE_NOT_FOUND'))
  expect(() => directory.get('tenant-1')).toThrow(withCode('UNAVAILABLE'))
  directory.update('tenant-1', 2)
  expect(directory.get('tenant-1')).toBe(2)
})

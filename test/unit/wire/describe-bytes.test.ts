import { describeBytes } from '@quorumlite/wire'
import { expect, test } from 'vitest'

test.each([
  [0, '0 B'],
  [1023, '1023 B'],
  [1024, '1.0 KiB'],
  [2 ** 20 - 1, '1.0 MiB'],
  [1.5 * 2 ** 30, '1.5 GiB'],
  [2 ** 51, '2048.0 TiB'],
])('%d bytes are shown as %s', (bytes, text) => {
  expect(describeBytes(bytes)).toBe(text)
})

import { expect, test } from 'vitest'
import {
  DOWNLOAD_BYTES_MAX,
  measureDownloadBytes,
} from '../../../bench/src/suites/sync/download.ts'

test('a browser downloads at most 25 kB besides wa-sqlite, and nothing that needs Node', async () => {
  const bytes = await measureDownloadBytes()
  // A bundle without the device would be smaller than this.
  expect(bytes).toBeGreaterThan(10_000)
  expect(bytes).toBeLessThanOrEqual(DOWNLOAD_BYTES_MAX)
})

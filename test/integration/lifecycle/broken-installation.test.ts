// A configured service whose files cannot be loaded fails `open()`.

import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'quorumlite'
import { afterEach, expect, test, vi } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

afterEach(() => {
  vi.unstubAllEnvs()
})

/** Runs `script` at the start of each new thread. */
function preload(script: string): void {
  const file = join(directoryForTest(), 'preload.cjs')
  writeFileSync(file, script)
  vi.stubEnv('QUORUMLITE_THREAD_OPTIONS', `--require ${JSON.stringify(file)}`)
}

const WITHOUT_LZ4 = `const { dlopen } = process
  process.dlopen = (...args) => {
    if (args[1].includes('lz4')) throw new Error('invalid ELF header')
    return dlopen(...args)
  }`
const LZ4_ERROR = {
  code: 'SERVICE_LOAD_FAILED',
  message: expect.stringMatching(/'archive' option: .*lz4-napi/),
}

test('an archive without the LZ4 binary fails open(), which creates no data directory', async () => {
  const dataDir = join(directoryForTest(), 'node')
  preload(WITHOUT_LZ4)
  const opening = open({ dataDir, bootstrap: true, archive: { url: directoryForTest() } })
  await expect(opening).rejects.toMatchObject(LZ4_ERROR)
  expect(existsSync(dataDir)).toBe(false)
})

test('a guest that could not archive after a takeover fails open()', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  await using _owner = await open({ ...options, threads: 'inline' })
  preload(WITHOUT_LZ4)
  const opening = open({ ...options, archive: { url: directoryForTest() } })
  await expect(opening).rejects.toMatchObject(LZ4_ERROR)
})

test.each([{ http: { listen: '127.0.0.1:0' } }, { fleet: {} }])(
  'open() with %j fails if service threads cannot start',
  async (service) => {
    preload(`if (require('node:worker_threads').workerData?.task) throw new Error('missing file')`)
    const opening = open({ dataDir: directoryForTest(), bootstrap: true, ...service })
    await expect(opening).rejects.toMatchObject({
      code: 'SERVICE_LOAD_FAILED',
      message: 'could not load the service thread: missing file',
    })
  },
)

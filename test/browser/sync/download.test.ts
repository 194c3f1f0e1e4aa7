import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { build, type Rolldown } from 'vite'
import { expect, test } from 'vitest'

const DOWNLOAD_BYTES_MAX = 25_000
/** A page; and a worker with both storages, and with the functions that define mutations. */
const BUNDLES = [['/browser'], ['', '/worker', '/opfs', '/indexed-db']]

test('a browser downloads at most 25 kB besides wa-sqlite, and nothing that needs Node', async () => {
  const bytes = await measureDownloadBytes()
  // A bundle without the device would be smaller than this.
  expect(bytes).toBeGreaterThan(10_000)
  expect(bytes).toBeLessThanOrEqual(DOWNLOAD_BYTES_MAX)
})

/** Builds both bundles with Vite, and adds up the sizes of their files after gzip. */
async function measureDownloadBytes(): Promise<number> {
  let bytes = 0
  for (const entryPoints of BUNDLES) {
    const { output } = (await build({
      configFile: false,
      logLevel: 'error',
      build: {
        write: false,
        rolldownOptions: {
          input: entryPoints.map((it) =>
            fileURLToPath(import.meta.resolve(`@quorumlite/sync${it}`)),
          ),
          external: /^wa-sqlite/,
          preserveEntrySignatures: 'strict',
          // Vite would replace a module of Node by an empty one, and only warn.
          onwarn(warning) {
            throw new Error(warning.message)
          },
        },
      },
    })) as Rolldown.RolldownOutput
    for (const file of output) bytes += gzipSync('code' in file ? file.code : file.source).length
  }
  return bytes
}

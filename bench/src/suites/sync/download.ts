// What a browser downloads of @quorumlite/sync, besides wa-sqlite.

import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import type { Rolldown } from 'vite'
import type { Result, SuiteOptions } from '../../suite.ts'

export const DOWNLOAD_BYTES_MAX = 25_000
const LABEL = 'download of a browser, besides wa-sqlite'
/** A page; and a worker with both storages, and with the functions that define mutations. */
const BUNDLES = [['/browser'], ['', '/worker', '/opfs', '/indexed-db']]

export async function download(options: SuiteOptions): Promise<Result[]> {
  if (!options.selects(LABEL)) return []
  const extra = { gzipKb: (await measureDownloadBytes()) / 1000 }
  return [{ name: LABEL, extra, reference: `goal ${DOWNLOAD_BYTES_MAX / 1000} kB` }]
}

/** Builds both bundles with Vite, and adds up the sizes of their files after gzip. */
export async function measureDownloadBytes(): Promise<number> {
  const { build } = await import('vite')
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

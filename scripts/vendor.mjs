// Puts libraries into the packages that use them, so that users do not install them. A package imports such a library only through
// a file in src/vendor. Its compiled form is redirected to the copy; if the compiler writes it again, it uses node_modules.

import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { PACKAGES, writeBundle } from './write-bundle.mjs'

/** Replacements for global functions, so that fake timers in the tests of a service do not stop connections. */
const REAL_TIMERS = {
  setTimeout: ['node:timers', 'setTimeout'],
  clearTimeout: ['node:timers', 'clearTimeout'],
  setInterval: ['node:timers', 'setInterval'],
  clearInterval: ['node:timers', 'clearInterval'],
  queueMicrotask: ['@quorumlite/runtime', 'queueMicrotask'],
}

/** libp2p has a hundred packages, which take half a second to load in each thread. One of them does not install on Node 20. */
export async function vendorLibp2p() {
  const transport = join(PACKAGES, 'transport')
  const names = ['libp2p', 'libp2p-keys']
  await writeBundle(join(transport, 'bundle'), {
    input: names.map((name) => join(transport, `src/vendor/${name}.ts`)),
    external: ['@quorumlite/runtime'],
    transform: { inject: REAL_TIMERS },
  })
  for (const name of names) redirect(transport, name, `${name}.js`)
}

const CLASSIC_LEVEL_FILES = [
  'package.json',
  'index.js',
  'binding.js',
  'chained-batch.js',
  'iterator.js',
  'prebuilds',
  'LICENSE',
  'deps/leveldb/leveldb-1.20/LICENSE',
  'deps/snappy/snappy/COPYING',
]

/** Package managers warn of classic-level's install script, or refuse it. Its prebuilt binaries do not need the script. */
export function vendorClassicLevel() {
  const storage = join(PACKAGES, 'storage')
  const original = dirname(fileURLToPath(import.meta.resolve('classic-level')))
  const copy = join(storage, 'bundle')
  // Writing into a binary would crash the processes that have loaded it.
  rmSync(copy, { recursive: true, force: true })
  for (const file of CLASSIC_LEVEL_FILES) {
    cpSync(join(original, file), join(copy, file), { recursive: true })
  }
  redirect(storage, 'classic-level', 'index.js')
}

function redirect(folder, name, target) {
  writeFileSync(join(folder, `dist/vendor/${name}.js`), `export * from '../../bundle/${target}'\n`)
}

// The `bundle` task for @quorumlite/load. The PostgreSQL driver and parser consist of over a dozen
// packages, which most users never load.

import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeBundle } from './write-bundle.mjs'

const PARSER_BINARY = 'libpg-query.wasm'

await writeBundle(resolve('bundle'), {
  input: resolve('dist/vendor/postgres.js'),
  external: ['pg-native'],
  plugins: [
    {
      name: 'copy-parser',
      generateBundle() {
        const path = fileURLToPath(import.meta.resolve(`libpg-query/wasm/${PARSER_BINARY}`))
        this.emitFile({ type: 'asset', fileName: PARSER_BINARY, source: readFileSync(path) })
      },
    },
  ],
  // The parser looks for its binary in `__dirname`.
  transform: { define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' } },
})

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

const WIRE = fileURLToPath(new URL('../../../packages/core/wire/', import.meta.url))

test('the committed module is up to date with the .proto files (npm run build:proto)', () => {
  const fresh = directoryForTest('proto')
  execFileSync(process.execPath, [join(WIRE, 'scripts/build-proto.mjs'), fresh], { stdio: 'pipe' })
  for (const file of ['messages.js', 'messages.d.ts']) {
    const committed = readFileSync(join(WIRE, 'generated', file), 'utf8')
    // Compared as a boolean, because a failure would otherwise print 500 kB.
    expect(readFileSync(join(fresh, file), 'utf8') === committed, file).toBe(true)
  }
})

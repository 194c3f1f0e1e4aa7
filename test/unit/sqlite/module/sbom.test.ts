// Scanners find SQLite's vulnerabilities only through this file, because no lockfile lists it.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { read, ROOT } from '../../../architecture/sources.ts'
import { openDatabase, value } from '../support.ts'

interface Component {
  readonly pedigree: { patches: { resolves: { id: string }[] }[] }
}

const { components } = JSON.parse(read('packages/core/sqlite/wasm/sbom.cdx.json')) as {
  components: Component[]
}

test('the SBOM has the version of SQLite that the module reports', async () => {
  using database = await openDatabase()
  const version = String(value(database.writer, 'select sqlite_version()'))
  expect(components).toMatchObject([
    {
      name: 'sqlite',
      version,
      purl: `pkg:github/sqlite/sqlite@version-${version}`,
      cpe: `cpe:2.3:a:sqlite:sqlite:${version}:*:*:*:*:*:*:*`,
    },
  ])
})

test('the SBOM lists the vulnerabilities that the patches fix', () => {
  const patches = readdirSync(join(ROOT, 'wasm/patches')).map((name) =>
    read(`wasm/patches/${name}`),
  )
  const listed = components[0]!.pedigree.patches.flatMap(({ resolves }) => resolves)
  expect(new Set(listed.map(({ id }) => id))).toEqual(
    new Set(patches.join('').match(/CVE-\d+-\d+/g)),
  )
})

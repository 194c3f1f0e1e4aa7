// When npm installs a git URL, it reads these fields from the root's manifest before building.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { BUNDLED_LIBRARY, joinManifests } from '../scripts/stage-package.mjs'

test("the root's manifest has the package's name, version and dependencies", () => {
  const root = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'))
  const { name, version, dependencies } = joinManifests()
  delete dependencies[BUNDLED_LIBRARY]
  expect([root.name, root.version]).toEqual([name, version])
  expect(root.dependencies).toEqual(dependencies)
})

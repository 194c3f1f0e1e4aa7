// What `npm run release` would do with a changeset, on a copy of the manifests.

import { cpSync, globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import getReleasePlan from '@changesets/get-release-plan'
import { expect, test } from 'vitest'
import { read, ROOT } from '../architecture/sources.ts'
import { directoryForTest } from '../support/directories.ts'

test('a release gives the package and all of its parts the same new version', async () => {
  const root = directoryForTest()
  const { workspaces, version } = JSON.parse(read('package.json'))
  const manifests = globSync(
    workspaces.map((pattern) => `${pattern}/package.json`),
    { cwd: ROOT },
  )
  for (const file of ['package.json', 'package-lock.json', '.changeset/config.json', ...manifests])
    cpSync(join(ROOT, file), join(root, file))
  writeFileSync(join(root, '.changeset/change.md'), "---\n'quorumlite': minor\n---\n\nA change.\n")

  const { releases } = await getReleasePlan(root)
  const [major, minor] = version.split('.').map(Number)
  for (const manifest of manifests.filter((file) => file.startsWith('packages'))) {
    const { name } = JSON.parse(read(manifest))
    expect(releases.find((release) => release.name === name)?.newVersion, name).toBe(
      `${major}.${minor + 1}.0`,
    )
  }
})

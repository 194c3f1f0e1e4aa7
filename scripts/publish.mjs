// `node scripts/publish.mjs FOLDER [--dry-run]`: publishes the tarballs that `npm run pack` has
// written to FOLDER, with provenance. The release workflow runs it, without installed dependencies.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { listPackages } from './packages.mjs'

const [folder, ...flags] = process.argv.slice(2)
if (!folder || folder.startsWith('-') || flags.some((flag) => flag !== '--dry-run')) {
  console.error('Usage: node scripts/publish.mjs FOLDER [--dry-run]')
  process.exit(2)
}

const manifests = listPackages().map(({ manifest }) => manifest)

// A package is published after those that it needs, so that it can be installed once it is visible.
const ordered = new Set()
manifests.forEach(addAfterDependencies)
// A publication cannot be undone, so all tarballs have to exist before the first one.
const releases = [...ordered].map((manifest) => ({
  id: `${manifest.name}@${manifest.version}`,
  tarball: findTarball(manifest),
}))

for (const { id, tarball } of releases) {
  if (isPublished(id)) {
    console.log(`${id} is skipped, because the registry has it already.`)
    continue
  }
  const args = ['publish', tarball, '--provenance', '--access=public', ...flags]
  execFileSync('npm', args, { stdio: 'inherit' })
}

function addAfterDependencies(manifest) {
  if (ordered.has(manifest)) return
  const needed = { ...manifest.dependencies, ...manifest.peerDependencies }
  manifests.filter(({ name }) => name in needed).forEach(addAfterDependencies)
  ordered.add(manifest)
}

function findTarball({ name, version }) {
  const file = `${name.replace('@', '').replace('/', '-')}-${version}.tgz`
  const found = [resolve(folder, file), resolve(folder, 'adapters', file)].find(existsSync)
  if (found) return found
  console.error(`${folder} lacks ${file}. Run 'npm run pack -- ${folder}' first.`)
  process.exit(1)
}

function isPublished(id) {
  const { status, stdout } = spawnSync('npm', ['view', id, 'version'], { encoding: 'utf8' })
  return status === 0 && stdout.trim() !== ''
}

// `npm run pack -- FOLDER`: writes the tarballs of `quorumlite` and of our packages that it needs
// to FOLDER. Those of the optional packages go to FOLDER/adapters.
// They replace the tarballs of other versions in these folders.

import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { listPackages } from './packages.mjs'

if (process.argv.length !== 3 || process.argv[2].startsWith('-')) {
  console.error('Usage: npm run pack -- FOLDER')
  process.exit(2)
}

const root = join(import.meta.dirname, '..')
// npm runs scripts in the root of the repository.
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2])

const packages = listPackages()
const needed = new Set(packages.filter(({ manifest }) => manifest.name === 'quorumlite'))
for (const {
  manifest: { dependencies = {} },
} of needed) {
  for (const other of packages) if (other.manifest.name in dependencies) needed.add(other)
}
const optional = packages.filter((it) => !needed.has(it))

pack([...needed], destination)
pack(optional, join(destination, 'adapters'))

function pack(chosen, to) {
  mkdirSync(to, { recursive: true })
  const workspaces = chosen.map(({ folder }) => `--workspace=${folder}`)
  const args = ['pack', '--loglevel=warn', '--pack-destination', to, ...workspaces]
  execFileSync(process.execPath, [process.env.npm_execpath, ...args], {
    cwd: root,
    stdio: 'inherit',
  })
  for (const { manifest } of chosen) removeOtherVersions(manifest, to)
}

/** With two versions of a package in `*.tgz`, npm can keep the older one without a warning. */
function removeOtherVersions({ name, version }, directory) {
  const tarball = new RegExp(`^${name.replace('@', '').replace('/', '-')}-(\\d+\\..+)\\.tgz$`)
  for (const file of readdirSync(directory)) {
    const [, found = version] = tarball.exec(file) ?? []
    if (found !== version) rmSync(join(directory, file))
  }
}

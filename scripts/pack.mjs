// `npm run pack -- FOLDER`: writes the tarballs of `quorumlite` and of our packages that it needs
// to FOLDER. Those of the optional packages go to FOLDER/adapters.
// They replace the tarballs of other versions in these folders.

import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'

if (process.argv.length !== 3 || process.argv[2].startsWith('-')) {
  console.error('Usage: npm run pack -- FOLDER')
  process.exit(2)
}

const root = join(import.meta.dirname, '..')
// npm runs scripts in the root of the repository.
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2])

const needed = new Set(['quorumlite'])
for (const folder of needed) {
  for (const name of Object.keys(manifestOf(folder).dependencies ?? {})) {
    if (name.startsWith('@quorumlite/')) needed.add(name.slice('@quorumlite/'.length))
  }
}
const adapters = readdirSync(join(root, 'packages')).filter((folder) => !needed.has(folder))

pack([...needed], destination)
pack(adapters, join(destination, 'adapters'))

function pack(folders, to) {
  mkdirSync(to, { recursive: true })
  const workspaces = folders.map((folder) => `--workspace=packages/${folder}`)
  const args = ['pack', '--loglevel=warn', '--pack-destination', to, ...workspaces]
  execFileSync(process.execPath, [process.env.npm_execpath, ...args], {
    cwd: root,
    stdio: 'inherit',
  })
  for (const folder of folders) removeOtherVersions(manifestOf(folder), to)
}

/** With two versions of a package in `*.tgz`, npm can keep the older one without a warning. */
function removeOtherVersions({ name, version }, directory) {
  const tarball = new RegExp(`^${name.replace('@', '').replace('/', '-')}-(\\d+\\..+)\\.tgz$`)
  for (const file of readdirSync(directory)) {
    const [, found = version] = tarball.exec(file) ?? []
    if (found !== version) rmSync(join(directory, file))
  }
}

function manifestOf(folder) {
  return JSON.parse(readFileSync(join(root, 'packages', folder, 'package.json'), 'utf8'))
}

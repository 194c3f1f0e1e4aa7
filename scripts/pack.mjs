// `npm run pack -- FOLDER`: writes the package `quorumlite` to FOLDER, as one tarball. It replaces
// the tarballs of other versions there.

import { readdirSync, rmSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { writeTarball } from './write-tarball.mjs'

if (process.argv.length !== 3 || process.argv[2].startsWith('-')) {
  console.error('Usage: npm run pack -- FOLDER')
  process.exit(2)
}

// npm runs scripts in the root of the repository.
const destination = resolve(process.env.INIT_CWD ?? '.', process.argv[2])
const tarball = writeTarball(destination)

// With two versions in `quorumlite-*.tgz`, npm can keep the older one without a warning.
for (const file of readdirSync(destination)) {
  if (/^quorumlite-\d+\..+\.tgz$/.test(file) && file !== basename(tarball))
    rmSync(join(destination, file))
}
console.log(tarball)

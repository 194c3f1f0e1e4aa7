// node test/consumers/run.mjs [CHECK...]: see README.md.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { writeTarball } from '../../scripts/write-tarball.mjs'
import { CHECKS } from './checks.mjs'
import { Project } from './project.mjs'

const all = Object.keys(CHECKS)
const names = process.argv.length > 2 ? process.argv.slice(2) : all
if (!names.every((name) => all.includes(name))) {
  console.log(`Usage: node test/consumers/run.mjs [CHECK...]\nChecks: ${all.join(' ')}`)
  process.exit(names.includes('--help') ? 0 : 2)
}

const directory = makeDirectory('consumers')
const tarball = writeTarball(directory)
for (const name of names) {
  const beganMs = performance.now()
  const project = new Project(join(directory, name), tarball)
  try {
    await CHECKS[name](project)
    rmSync(project.directory, { recursive: true })
    console.log(`${name}: ok (${Math.round((performance.now() - beganMs) / 1000)} s)`)
  } catch (error) {
    console.error(`${name}: FAILED in ${project.directory}\n${error.stack}`)
    process.exitCode = 1
  }
}
if (!process.exitCode) removeDirectory(directory)

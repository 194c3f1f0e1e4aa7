// Runs this build and the previous release in one cluster. Needs a build, the git history and npm's registry.
// QUORUMLITE_PREVIOUS_BUILD names a checkout of that release that is built already.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

const PREVIOUS_RELEASE = 'f2ab0be581723c475ffe4187ec57f445c5648a0e'
/** As in Automake. `.ci/run` counts it neither as passed nor as failed. */
const SKIPPED = 77

const root = join(import.meta.dirname, '../..')
const run = (cwd, command, ...args) => execFileSync(command, args, { cwd, stdio: 'inherit' })

function build(directory) {
  const archive = join(directory, 'release.tar')
  run(root, 'git', 'archive', '--output', archive, PREVIOUS_RELEASE)
  run(directory, 'tar', '-xf', archive)
  run(directory, 'npm', 'ci', '--prefer-offline', '--no-audit', '--no-fund')
  run(directory, 'npx', '--no-install', 'tsc', '-b', 'packages/quorumlite')
  run(directory, 'npm', 'run', '--silent', 'bundle')
}

function testWith(directory) {
  process.env.QUORUMLITE_PREVIOUS_BUILD = resolve(directory)
  run(
    root,
    'npx',
    '--no-install',
    'vitest',
    'run',
    'test/upgrades/mixed-cluster.test.ts',
    ...process.argv.slice(2),
  )
}

if (process.env.QUORUMLITE_PREVIOUS_BUILD) {
  testWith(process.env.QUORUMLITE_PREVIOUS_BUILD)
} else if (spawnSync('git', ['cat-file', '-e', PREVIOUS_RELEASE], { cwd: root }).status === 0) {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-previous-'))
  try {
    build(directory)
    testWith(directory)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
} else {
  console.log(`SKIPPED: the git history lacks the previous release, commit ${PREVIOUS_RELEASE}.`)
  console.log(
    "Run 'git fetch --unshallow', or set QUORUMLITE_PREVIOUS_BUILD to a built checkout of it.",
  )
  process.exitCode = SKIPPED
}

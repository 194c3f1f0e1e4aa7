// Runs this build and the previous release in one cluster. Needs a build, the git history and npm's registry.
// QUORUMLITE_PREVIOUS_BUILD names a checkout of that release that is built already.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

/** Release 0.2.0. Each later release is a commit that changes the version. */
const BASE_RELEASE = '8ffb6b0637a45a9ac1585ec655c10e8c620d4031'
/** As in Automake. `.ci/run` counts it neither as passed nor as failed. */
const SKIPPED = 77

const root = join(import.meta.dirname, '../..')
const run = (cwd, command, ...args) => execFileSync(command, args, { cwd, stdio: 'inherit' })
const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim()

/** The last release before the checked-out code. It uses no tags, because a clone may lack them. */
function findPreviousRelease() {
  const range = `${BASE_RELEASE}..${git('status', '--porcelain') ? 'HEAD' : 'HEAD^'}`
  const manifest = 'packages/quorumlite/package.json'
  return git('log', '-1', '--format=%H', '-G^  "version":', range, '--', manifest) || BASE_RELEASE
}

function build(directory) {
  const release = findPreviousRelease()
  console.log(`The previous release is commit ${release}.`)
  const archive = join(directory, 'release.tar')
  run(root, 'git', 'archive', '--output', archive, release)
  run(directory, 'tar', '-xf', archive)
  run(directory, 'npm', 'ci', '--prefer-offline', '--no-audit', '--no-fund')
  run(directory, 'npm', 'run', '--silent', 'build', '--', '--filter=quorumlite...')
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
} else if (spawnSync('git', ['cat-file', '-e', BASE_RELEASE], { cwd: root }).status === 0) {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-previous-'))
  try {
    build(directory)
    testWith(directory)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
} else {
  console.log(`SKIPPED: the git history does not reach back to commit ${BASE_RELEASE}.`)
  console.log(
    "Run 'git fetch --unshallow', or set QUORUMLITE_PREVIOUS_BUILD to a built checkout of the previous release.",
  )
  process.exitCode = SKIPPED
}

import { execFileSync, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { ROOT } from '../architecture/sources.ts'
import { CACHE } from '../support/install-addon.mjs'

/** Release 0.7.0. Each later release is a commit that changes the version. */
const BASE_RELEASE = '5bbddbfe1f1f9ef21fd9dec7efd73763b3e7c716'

const run = (cwd: string, command: string, ...args: string[]): string =>
  execFileSync(command, args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
const git = (...args: string[]): string => run(ROOT, 'git', ...args)

/**
 * Returns a built checkout of the previous release: QL_PREVIOUS_BUILD, or one in the user's
 * cache, which the first call builds. Undefined if the git history does not reach back to it.
 */
export function buildPreviousRelease(): string | undefined {
  const built = process.env['QL_PREVIOUS_BUILD']
  if (built) return resolve(built)
  if (spawnSync('git', ['cat-file', '-e', BASE_RELEASE], { cwd: ROOT }).status !== 0) return
  const commit = findPreviousRelease()
  const cached = join(CACHE, `release-${commit}-${process.platform}-${process.arch}`)
  if (existsSync(cached)) return cached
  // The rename makes a build visible only when it is complete.
  const directory = `${cached}.part-${randomUUID()}`
  mkdirSync(directory, { recursive: true })
  try {
    build(commit, directory)
    renameSync(directory, cached)
  } catch (error) {
    // Another test file may have finished the same build first.
    if (!existsSync(cached)) throw error
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
  return cached
}

function build(commit: string, directory: string): void {
  const archive = join(directory, 'release.tar')
  git('archive', '--output', archive, commit)
  run(directory, 'tar', '-xf', archive)
  rmSync(archive)
  // The types of a release were checked when it was made.
  const config = join(directory, 'tsconfig.base.json')
  writeFileSync(
    config,
    readFileSync(config, 'utf8').replace('"strict":', '"noCheck": true, "strict":'),
  )
  run(directory, 'npm', 'ci', '--prefer-offline', '--no-audit', '--no-fund')
  run(directory, 'npm', 'run', '--silent', 'build', '--', '--filter=./packages/**')
}

/** The last release with other code than the checkout. It uses no tags, which a clone may lack. */
function findPreviousRelease(): string {
  const range = `${BASE_RELEASE}..HEAD`
  const manifest = 'packages/quorumlite/package.json'
  const releases = git('log', '--format=%H', '-G^  "version":', range, '--', manifest).split('\n')
  const hasOtherCode = (commit: string): boolean =>
    git('diff', '--shortstat', commit, '--', 'packages') !== ''
  return releases.filter(Boolean).find(hasOtherCode) ?? BASE_RELEASE
}

/** The path of a file in a package of a checkout, in whichever directory that release has it. */
export function fileOf(checkout: string, name: string, file: string): string {
  return join(realpathSync(join(checkout, 'node_modules', name)), file)
}

/** The script that runs a checkout's CLI. */
export function commandLineOf(checkout: string): string {
  return fileOf(checkout, '@quorumlite/cli', 'dist/main.js')
}

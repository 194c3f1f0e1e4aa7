// Installs other people's programs from npm into the user's cache, with the version of Node that they need.
// test/applications and examples/existing-application use it.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'

export const ROOT = join(import.meta.dirname, '..')
export const CACHE = join(
  process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'),
  'quorumlite/applications',
)
const NODE_PACKAGE = `node-${process.platform}-${process.arch}`.replace(
  'darwin-arm',
  'bin-darwin-arm',
)

/** Returns the path of Node. Its package also has the headers with which addons are compiled. */
export function installNode(version = 24) {
  const directory = install(`node-${version}`, [`${NODE_PACKAGE}@${version}`], process.env)
  return join(directory, 'node_modules', NODE_PACKAGE, 'bin/node')
}

/** Returns a directory whose `node_modules` has the packages, and this checkout as `quorumlite`. */
export function installPackages({ name, packages }, node) {
  const bin = dirname(node)
  const PATH = `${bin}${delimiter}${process.env.PATH}`
  const directory = install(name, packages, {
    ...process.env,
    PATH,
    npm_config_nodedir: dirname(bin),
  })
  const link = join(directory, 'node_modules/quorumlite')
  rmSync(link, { force: true })
  symlinkSync(join(ROOT, 'packages/quorumlite'), link)
  return directory
}

function install(name, packages, env) {
  const directory = join(CACHE, name)
  const done = join(directory, 'installed')
  if (existsSync(done)) return directory
  console.log(`Installing ${packages.join(' ')}, which can take some minutes`)
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'package.json'), '{ "private": true }')
  const run = (cwd, ...args) =>
    execFileSync(args[0], args.slice(1), { cwd, env, stdio: 'pipe', maxBuffer: 1 << 26 })
  // No script of these packages runs, because some report their installation.
  run(
    directory,
    'npm',
    'install',
    '--ignore-scripts',
    '--save-exact',
    '--loglevel=error',
    ...packages,
  )
  for (const addon of ['sqlite3', 'isolated-vm'].map((it) => join(directory, 'node_modules', it)))
    if (existsSync(addon) && !existsSync(join(addon, 'prebuilds')))
      run(addon, 'npx', '--no-install', 'node-gyp', 'rebuild', '--silent', '--jobs=max')
  writeFileSync(done, '')
  return directory
}

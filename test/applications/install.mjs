// Installs other people's programs from npm into the user's cache, with Node 24, which most need.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'

export const ROOT = join(import.meta.dirname, '../..')
export const CACHE = join(
  process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'),
  'quorumlite/applications',
)
const NODE_PACKAGE = `node-${process.platform}-${process.arch}`

/** Returns the path of Node 24. Its package also has the headers with which addons are compiled. */
export function installNode() {
  const directory = install('node-24', [`${NODE_PACKAGE}@24`], process.env)
  return join(directory, 'node_modules', NODE_PACKAGE, 'bin/node')
}

/** Returns a directory whose `node_modules` has the packages, and this checkout as `quorumlite`. */
export function installPackages(name, packages) {
  const bin = dirname(installNode())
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
  console.log(`Installing ${packages.join(' ')}`)
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'package.json'), '{ "private": true }')
  const run = (cwd, ...args) => execFileSync(args[0], args.slice(1), { cwd, env, stdio: 'inherit' })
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
      run(addon, 'npx', '--no-install', 'node-gyp', 'rebuild', '--silent')
  writeFileSync(done, '')
  return directory
}

// Installs third-party programs into the user's cache directory, for test/applications and
// examples/existing-application. Each function returns the directories to add to the program's
// PATH.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, delimiter, dirname, join } from 'node:path'

const CACHE = join(
  process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'),
  'quorumlite/applications',
)
/**
 * Compiler flags for the programs' native addons. Low optimization saves minutes of build time.
 * isolated-vm 5 omits a header, which GCC 16's own headers do not include.
 */
const ADDON_FLAGS = {
  'better-sqlite3': '-O1',
  sqlite3: '-O1',
  'isolated-vm': '-O0 -include stdint.h',
}

/** Also installs the version of Node that the program needs, with the headers for its addons. */
export function installFromNpm(release, nodeVersion) {
  const nodePackage = `node-linux-${process.arch}`
  const nodeRelease = `${nodePackage}@${nodeVersion}`
  const nodeProject = installOnce(nodeRelease, (directory) => npmInstall(directory, nodeRelease))
  const nodeBin = join(nodeProject, 'node_modules', nodePackage, 'bin')
  const env = { PATH: nodeBin + delimiter + process.env.PATH, npm_config_nodedir: dirname(nodeBin) }

  const project = installOnce(release, (directory) => {
    npmInstall(directory, release, env)
    // A program's own node-gyp may need modules that Python has dropped. npm's is used instead.
    rmSync(join(directory, 'node_modules/.bin/node-gyp'), { force: true })
    for (const [addon, flags] of Object.entries(ADDON_FLAGS))
      if (existsSync(join(directory, 'node_modules', addon)))
        run(['npm', 'rebuild', addon], { ...env, CFLAGS: flags, CXXFLAGS: flags }, directory)
  })
  return [join(project, 'node_modules/.bin'), nodeBin]
}

export function installFromPypi(...releases) {
  const prefix = installOnce(releases.join(' '), (directory) => {
    run(['python3', '-m', 'venv', directory])
    run([join(directory, 'bin/pip'), 'install', ...releases])
  })
  return [join(prefix, 'bin')]
}

export function installFromConda(release) {
  const prefix = installOnce(release, (directory) =>
    run(['micromamba', 'create', '-y', '-p', directory, '-c', 'conda-forge', release]),
  )
  return [join(prefix, 'bin')]
}

/** Builds the Go package at `path` as the program `name`. */
export function installFromGo(name, path, version) {
  const bin = installOnce(`${name}@${version}`, (directory) => {
    run(['go', 'install', `${path}@${version}`], { GOBIN: directory, CGO_ENABLED: '0' })
    renameSync(join(directory, basename(path)), join(directory, name))
  })
  return [bin]
}

function installOnce(release, install) {
  const directory = join(CACHE, release.match(/[\w.]+/g).join('-'))
  const done = join(directory, 'installed')
  if (existsSync(done)) return directory
  console.log(`Installing ${release} into ${directory}`)
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(CACHE, { recursive: true })
  install(directory)
  writeFileSync(done, '')
  return directory
}

function npmInstall(directory, release, env) {
  mkdirSync(directory)
  writeFileSync(join(directory, 'package.json'), '{ "private": true }')
  // Skip install scripts, because some of them send telemetry.
  run(['npm', 'install', '--ignore-scripts', '--no-audit', '--save-exact', release], env, directory)
}

function run([program, ...args], env = {}, cwd = CACHE) {
  execFileSync(program, args, {
    cwd,
    env: { ...process.env, ...env },
    stdio: 'pipe',
    encoding: 'utf8',
    maxBuffer: 1 << 26,
  })
}

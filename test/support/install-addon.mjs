import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'

export const CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'quorumlite')

/** Builds the addon of a package once for each version of Node, and keeps it in the user's cache. */
export function installAddon(project, name, file) {
  const directory = join(project, 'node_modules', name)
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))
  const addon = join(directory, 'build/Release', file)
  const cached = join(
    CACHE,
    `${name}-${version}-${process.arch}-abi${process.versions.modules}.node`,
  )
  if (existsSync(cached)) return cpSync(cached, addon)
  // If the addon has to be compiled, optimization takes most of the time.
  const env = { ...process.env, CFLAGS: '-O0', CXXFLAGS: '-O0' }
  execFileSync('npm', ['rebuild', name, '--loglevel=error'], {
    cwd: project,
    env,
    stdio: 'inherit',
  })
  mkdirSync(dirname(cached), { recursive: true })
  cpSync(addon, `${cached}.${process.pid}`)
  renameSync(`${cached}.${process.pid}`, cached)
}

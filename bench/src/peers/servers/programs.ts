// Finds the programs of the peers.

import { accessSync, constants, existsSync, readdirSync, realpathSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'

/** Debian has the server's programs in VERSION/bin below this, and not in PATH. */
const DEBIAN_POSTGRES = '/usr/lib/postgresql'
const POSTGRES_PROGRAMS = ['postgres', 'initdb', 'pg_basebackup']

/** Returns the path of etcd. */
export function findEtcd(path: string = process.env['PATH'] ?? ''): string {
  const [found] = pathsOf('etcd', path)
  if (found === undefined) throw missing('etcd', 'etcd-server', 'etcd')
  return found
}

/** Returns the directory of PostgreSQL's programs: from PATH, or else Debian's newest version. */
export function findPostgres(
  path: string = process.env['PATH'] ?? '',
  debian: string = DEBIAN_POSTGRES,
): string {
  const versions = existsSync(debian) ? readdirSync(debian) : []
  const found = [
    // The other programs are beside the target of a link, and have its version.
    ...pathsOf('postgres', path).map((file) => dirname(realpathSync(file))),
    ...versions.toSorted((a, b) => Number(b) - Number(a)).map((each) => join(debian, each, 'bin')),
  ].find((directory) => POSTGRES_PROGRAMS.every((name) => isProgram(join(directory, name))))
  if (found === undefined) throw missing(POSTGRES_PROGRAMS.join(', '), 'postgresql', 'postgresql')
  return found
}

function pathsOf(name: string, path: string): string[] {
  const directories = path.split(delimiter).filter(Boolean)
  return directories.map((directory) => join(directory, name)).filter(isProgram)
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}

function missing(programs: string, debianPackage: string, condaPackage: string): Error {
  const hint =
    `Run 'apt install ${debianPackage}', or 'micromamba create -p DIR -c conda-forge ${condaPackage}' ` +
    'and add DIR/bin to PATH.'
  return Object.assign(new Error(`not found in PATH: ${programs}`), { hint })
}

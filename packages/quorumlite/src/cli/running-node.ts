// Finds the node that runs on a data directory of this machine. A command only lists the directory
// and listens to its owner, so it never creates, changes or takes over a directory.

import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { SECRET_FILE, STORAGE_DIRECTORY } from '@quorumlite/node'
import { AbortScope, systemClock } from '@quorumlite/runtime'
import { QuorumliteError, throwIfAborted } from '@quorumlite/wire'
import { followOwner, type OwnerState } from '../process/directory-owner.ts'
import { knownAddresses } from '../process/in-process-transport.ts'

/** `quorumlite dev --data DIR` has these two in DIR. */
export const DEV_NODE_DIRECTORY = 'node'
export const DEV_TOKEN_FILE = 'dev.token'

const OTHER_NODE_HINT = 'To reach the cluster through another node, give --connect ADDRESS.'

/**
 * Returns the addresses of the directory's node, and of the members that it knows. It waits for a
 * node that is starting.
 *
 * @throws QuorumliteError UNAVAILABLE, PERMISSION_DENIED, INVALID_ARGUMENT, ABORTED
 */
export async function addressesOfNode(
  directory: string,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const { dataDir, names } = await listDataDirectory(directory)
  using scope = new AbortScope(signal).abortAfter(systemClock, timeoutMs)
  let owner: OwnerState | undefined
  await followOwner(dataDir, false, scope.signal, (state) => {
    if (state === 'silent') return
    owner = state
    if (state.info) scope.abort()
  })
  if (owner?.info) return knownAddresses(owner.info)
  throwIfAborted(signal)
  if (scope.isTimedOut) {
    const problem = owner ? `is still starting in process ${owner.pid}` : 'does not answer'
    throw new QuorumliteError('UNAVAILABLE', `the node of ${directory} ${problem}`, {
      hint: `See its log. ${OTHER_NODE_HINT}`,
    })
  }
  if (!names.includes(STORAGE_DIRECTORY)) throw noDataDirectory(directory, 'has no data of a node')
  throw new QuorumliteError('UNAVAILABLE', `no process runs the node of ${directory}`, {
    hint: `Start it. If it runs in a container, run the command there. ${OTHER_NODE_HINT}`,
  })
}

/**
 * Returns the path of the secret, unless the node keeps it outside of its directory.
 *
 * @throws QuorumliteError PERMISSION_DENIED, INVALID_ARGUMENT
 */
export async function secretFileOfNode(directory: string): Promise<string | undefined> {
  const { dataDir, names } = await listDataDirectory(directory)
  return names.includes(SECRET_FILE) ? join(dataDir, SECRET_FILE) : undefined
}

async function listDataDirectory(dataDir: string): Promise<{ dataDir: string; names: string[] }> {
  const names = await readdir(dataDir).catch((cause: NodeJS.ErrnoException) => {
    throw toListingError(dataDir, cause)
  })
  const isOfDev = names.includes(DEV_TOKEN_FILE) && names.includes(DEV_NODE_DIRECTORY)
  return isOfDev ? listDataDirectory(join(dataDir, DEV_NODE_DIRECTORY)) : { dataDir, names }
}

function toListingError(directory: string, cause: NodeJS.ErrnoException): QuorumliteError {
  switch (cause.code) {
    case 'EACCES':
    case 'EPERM':
      return new QuorumliteError('PERMISSION_DENIED', `this user may not read ${directory}`, {
        cause,
        hint: 'Run the command as the user of the node, or give --connect ADDRESS and --token FILE.',
      })
    case 'ENOENT':
      return noDataDirectory(directory, 'does not exist')
    case 'ENOTDIR':
      return noDataDirectory(directory, 'is not a directory')
    default:
      return noDataDirectory(directory, `cannot be read: ${cause.message}`)
  }
}

function noDataDirectory(directory: string, problem: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `'${directory}' ${problem}`, {
    hint: "--data and QUORUMLITE_DATA name the directory that a node was started with: the dataDir of open(), or the --data of 'quorumlite start'.",
  })
}

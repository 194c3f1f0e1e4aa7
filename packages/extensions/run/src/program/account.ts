// The user account that the program runs as. Only a separate account can prevent the program from
// reading the cluster secret.

import { spawnSync } from 'node:child_process'
import { QuorumliteError } from '@quorumlite/wire'
import { readText } from './proc.ts'

export interface Account {
  readonly name: string
  readonly uid: number
  readonly gid: number
  readonly home: string
}

/**
 * Returns the account to switch to, if any. A program runs as root only if `user` says so, and may
 * then switch accounts itself, so its files keep their owner.
 */
export function chooseAccount(user: string | undefined): Account | undefined {
  const isRoot = process.geteuid?.() === 0
  if (user === undefined && isRoot) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'the program would run as root, and could read the cluster secret',
      { hint: "Pass --user NAME with the program's account, or --user root if it needs root." },
    )
  }
  const account = user === undefined ? undefined : findAccount(user)
  return isRoot && account?.uid === 0 ? undefined : account
}

/**
 * Finds the account for NAME, UID or UID:GID. The last form needs no entry in the user database.
 * Throws INVALID_ARGUMENT if the account is unknown, or if this process may not switch to it.
 */
export function findAccount(user: string): Account {
  const [, uid, gid] = /^(\d{1,10}):(\d{1,10})$/.exec(user) ?? []
  const account =
    uid === undefined
      ? lookUp(user)
      : { name: uid, home: '/', ...lookUp(uid), uid: Number(uid), gid: Number(gid) }
  if (account === undefined) {
    throw new QuorumliteError('INVALID_ARGUMENT', `user "${user}" does not exist on this machine`, {
      hint: 'Create the account, for example with `useradd --system NAME`, or pass --user UID:GID.',
    })
  }
  if (!maySwitchTo(account)) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `this process is not permitted to switch to user "${user}"`,
      {
        hint: 'Start quorumlite as root, or omit --user.',
      },
    )
  }
  return account
}

type Table = 'passwd' | 'group'

export function nameOf(table: Table, id: number): string | undefined {
  return findEntry(table, String(id))?.[0]
}

export function idOf(table: Table, name: string | undefined): number | undefined {
  const id = name && findEntry(table, name)?.[2]
  return id ? Number(id) : undefined
}

function lookUp(nameOrUid: string): Account | undefined {
  const [name, , uid, gid, , home] = findEntry('passwd', nameOrUid) ?? []
  return name ? { name, uid: Number(uid), gid: Number(gid), home: home || '/' } : undefined
}

/** Each lookup starts a process, and every snapshot needs the directory's owner. */
const entries = new Map<string, string[] | undefined>()

/** Returns the fields of a line in passwd(5) or group(5). */
function findEntry(table: Table, nameOrId: string): string[] | undefined {
  const key = `${table}:${nameOrId}`
  if (entries.has(key)) return entries.get(key)
  // getent also knows the accounts of LDAP and systemd, but small images lack it.
  const { status, stdout } = spawnSync('getent', [table, nameOrId], { encoding: 'utf8' })
  const found = (status === 0 ? stdout : readText(`/etc/${table}`))
    .split('\n')
    .map((line) => line.split(':'))
    .find(([name, , id]) => name && (name === nameOrId || id === nameOrId))
  entries.set(key, found)
  return found
}

/** Tries the switch, because capabilities and user namespaces decide about it too. */
function maySwitchTo({ uid, gid }: Account): boolean {
  try {
    return spawnSync('/bin/sh', ['-c', ':'], { uid, gid, env: {} }).status === 0
  } catch {
    // Node refuses ids that do not fit into 31 bits.
    return false
  }
}

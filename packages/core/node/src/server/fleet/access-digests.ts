// The controller compares digests to find the principals that a cluster has not received.

import { createHash } from 'node:crypto'
import type { AccessTable } from '../../replica/state-machine/access-table.ts'

/** The digests of the principals and of all together. They do not depend on any order. */
export interface AccessDigests {
  /** The revision of the table that they describe. */
  readonly revision: object
  readonly byName: ReadonlyMap<string, string>
  readonly all: string
}

export function digestAccess(access: AccessTable): AccessDigests {
  const sums = new Map<string, bigint>()
  for (const principal of access.principals()) {
    const { id, name, grants, tableGrants, revocations, audit } = principal
    const describe = (): unknown => [
      id,
      name,
      [...grants].map(String).toSorted(),
      ...[...tableGrants.values()]
        .flat()
        .map((it) => `${it.database} ${it.id} ${it.role} ${it.mask} ${it.nonce}${it.scope ?? ''}`)
        .toSorted(),
      ...[...revocations.values()]
        .flat()
        .map((it) => `revoked ${it.database} ${it.id} ${it.role} ${it.mask}`)
        .toSorted(),
      ...(audit ? ['audit'] : []),
    ]
    sums.set(name, hashOf(principal, describe))
  }
  for (const token of access.tokens()) {
    const { id, principal, expiresAtMs } = token
    const sum = sums.get(principal)
    if (sum !== undefined)
      sums.set(principal, sum ^ hashOf(token, () => [id, principal, expiresAtMs]))
  }
  const all = [...sums.values()].reduce((a, b) => a ^ b, 0n).toString(36)
  const byName = new Map([...sums].map(([name, sum]) => [name, sum.toString(36)]))
  return { revision: access.revision, byName, all }
}

/** Principals and tokens are immutable, so each is hashed only once. */
const HASHES = new WeakMap<object, bigint>()

function hashOf(record: object, describe: () => unknown): bigint {
  const hash =
    HASHES.get(record) ??
    createHash('sha256').update(JSON.stringify(describe())).digest().readBigUInt64LE()
  HASHES.set(record, hash)
  return hash
}

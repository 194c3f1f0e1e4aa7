// Operations on the table grants that one principal has for one database. A list has at most one
// grant for each id and role.

import { bitsOf, type TableAccess, type TableGrant } from '@quorumlite/wire'

type Grants = readonly TableGrant[]

export function withGrants(grants: Grants, added: Grants): Grants {
  const merged = new Map<string, TableGrant>()
  for (const grant of [...grants, ...added]) {
    const old = merged.get(grant.id + grant.role)
    const mask = (bitsOf(grant) | (old ? bitsOf(old) : 0n)).toString(16)
    if (mask !== old?.mask) merged.set(grant.id + grant.role, { ...grant, mask })
  }
  return [...merged.values()]
}

/** Takes both roles away for these columns. */
export function withoutColumns(grants: Grants, removed: TableAccess['parts']): Grants {
  const bitsById = new Map(removed.map((part) => [part.id, bitsOf(part)]))
  return grants.flatMap((grant) => {
    const bits = bitsOf(grant) & ~(bitsById.get(grant.id) ?? 0n)
    return bits === 0n ? [] : { ...grant, mask: bits.toString(16) }
  })
}

/** Whether `grants` has each of `others`, with the same role. */
export function includesGrants(grants: Grants, others: Grants): boolean {
  if (grants === others) return true
  const bitsByKey = new Map(grants.map((grant) => [grant.id + grant.role, bitsOf(grant)]))
  return others.every((it) => (bitsOf(it) & ~(bitsByKey.get(it.id + it.role) ?? 0n)) === 0n)
}

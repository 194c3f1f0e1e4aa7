// Operations on the table grants, or the revocations, that one principal has for one database. A list
// has at most one item for each id, role and scope.

import {
  bitsOf,
  coversFutureColumns,
  type Revocation,
  type TableAccess,
  type TableGrant,
} from '@quorumlite/wire'

type Item = Pick<TableGrant, 'id' | 'role' | 'mask' | 'scope'>

export function withItems<T extends Item>(items: readonly T[], added: readonly T[]): T[] {
  const merged = new Map<string, T>()
  for (const item of [...items, ...added]) {
    const key = item.id + item.role + (item.scope ?? '')
    const old = merged.get(key)
    const mask = (bitsOf(item) | (old ? bitsOf(old) : 0n)).toString(16)
    if (mask !== old?.mask) merged.set(key, { ...item, mask })
  }
  return [...merged.values()]
}

/** Clears these bits in the items that `applies` selects. */
export function withoutBits<T extends Item>(
  items: readonly T[],
  removed: TableAccess['parts'],
  applies: (item: T) => boolean = () => true,
): T[] {
  const bitsById = new Map(removed.map((part) => [part.id, bitsOf(part)]))
  return items.flatMap((item) => {
    if (!applies(item)) return item
    const bits = bitsOf(item) & ~(bitsById.get(item.id) ?? 0n)
    return bits === 0n ? [] : { ...item, mask: bits.toString(16) }
  })
}

/** Whether `grants` allows all that `others` does. */
export function includesGrants(
  grants: readonly TableGrant[],
  others: readonly TableGrant[],
): boolean {
  return includesItems(grants, others, 'write')
}

/** Whether `revocations` denies all that `others` does. */
export function includesRevocations(
  revocations: readonly Revocation[],
  others: readonly Revocation[],
): boolean {
  return includesItems(revocations, others, 'read')
}

/** An item with the role `stronger` also counts for the other role. */
function includesItems(
  items: readonly Item[],
  others: readonly Item[],
  stronger: Item['role'],
): boolean {
  if (items === others) return true
  const keyOf = (item: Item, role: Item['role']): string =>
    `${item.id} ${role} ${coversFutureColumns(item)}`
  const bitsByKey = new Map<string, bigint>()
  const bitsAt = (key: string): bigint => bitsByKey.get(key) ?? 0n
  for (const item of items) {
    const key = keyOf(item, item.role)
    bitsByKey.set(key, bitsAt(key) | bitsOf(item))
  }
  return others.every(
    (it) => (bitsOf(it) & ~(bitsAt(keyOf(it, it.role)) | bitsAt(keyOf(it, stronger)))) === 0n,
  )
}

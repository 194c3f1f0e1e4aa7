// How a grant or a revocation changes what one principal may do with the tables of one database. A
// grant sets the role on what it names, and only such a grant ends a revocation. SQLite combines the
// result with the principal's role on the database: see wasm/src/sql/grants.c.

import {
  type AccessChanges,
  type AccessRole,
  bitsOf,
  coversFutureColumns,
  type Revocation,
  type TableAccess,
  type TableGrant,
} from '@quorumlite/wire'
import { withItems, withoutBits } from './table-grant-list.ts'

export interface TableRules {
  readonly grants: readonly TableGrant[]
  readonly revocations: readonly Revocation[]
}

/** The broader grant that keeps a grant from being the principal's role on what it names. */
export type Obstacle = 'database' | 'table'

type GrantChange = AccessChanges['grantTable']
type Parts = TableAccess['parts']

const [NONE, READ, WRITE] = [0, 1, 2]
const LEVELS = { read: READ, write: WRITE }

/** `held` is the principal's role on the database. */
export function afterGrant(
  rules: TableRules,
  change: GrantChange,
  held: AccessRole | undefined,
): TableRules | Obstacle {
  const byRole = held === undefined ? NONE : held === 'read' ? READ : WRITE
  if (change.scope === 'allTables' && byRole >= LEVELS[change.role]) return 'database'
  const grant =
    change.scope === 'columns' ? grantColumns : change.scope === 'table' ? grantTable : grantInBulk
  const revocations = lift(rules, change.inherited ?? [], change)
  return changeEachTable({ ...rules, revocations }, change, (own, parts) =>
    grant(own, parts, change, byRole),
  )
}

export function afterRevocation(rules: TableRules, change: TableAccess): TableRules {
  const { database, scope, columns } = change
  // Older clients send no scope.
  const isTable = scope ? scope === 'table' : columns === ''
  return changeEachTable<never>(rules, change, (own, parts) => {
    const named = isTable ? wholeOf(parts) : withMasks(parts, (bits) => bits & ~1n)
    const added = named.map(({ id, mask }) => ({ database, role: 'read', id, mask }) as const)
    return {
      grants: isTable ? [] : withoutBits(own.grants, parts, (it) => !coversFutureColumns(it)),
      revocations: withItems(own.revocations, added),
    }
  })
}

function grantTable(
  own: TableRules,
  parts: Parts,
  change: GrantChange,
  byRole: number,
): TableRules | Obstacle {
  const wanted = LEVELS[change.role]
  const covered = Math.min(byRole, tableLimit(own))
  const isRepeated = own.grants.some((it) => it.scope === 'table' && it.role === change.role)
  if (!change.isWithheld && (covered > wanted || (covered === wanted && !isRepeated)))
    return 'database'
  const inBulk = levelOf(own.grants.filter(({ scope }) => scope === 'allTables'))
  const lowersFixed = levelOf(fixedWholeGrants(own)) > wanted
  const kept = own.grants.filter(
    (it) => !coversFutureColumns(it) && !(lowersFixed && !it.scope && it.role === 'write'),
  )
  const wholeTable = withMasks(parts, () => 1n)
  const lifted = lift(own, wholeTable, change)
  const staysReadOnly = Math.max(byRole, inBulk) > wanted
  return {
    grants: [...kept, wholeGrant(own, parts, change)],
    revocations: staysReadOnly ? withoutWrite(lifted, wholeOf(parts), change) : lifted,
  }
}

/** A grant on all tables names none of them, so it replaces only an earlier grant of its kind. */
function grantInBulk(own: TableRules, parts: Parts, change: GrantChange): TableRules {
  // Before cluster version 8, the revocation of a column left only a grant of the other columns.
  const mayLackRevoked =
    own.grants.some(({ scope }) => !scope) &&
    fixedWholeGrants(own).length === 0 &&
    !own.grants.some(coversFutureColumns)
  if (mayLackRevoked) return own
  const grant = wholeGrant(own, parts, change)
  return { ...own, grants: [...own.grants.filter(({ scope }) => scope !== 'allTables'), grant] }
}

function grantColumns(
  own: TableRules,
  parts: Parts,
  change: GrantChange,
  byRole: number,
): TableRules | Obstacle {
  const { database, role, scope, nonce } = change
  const wanted = LEVELS[role]
  const byTable = levelOf(own.grants.filter(coversFutureColumns))
  const broader = Math.max(byTable, byRole)
  const obstacle = byTable === broader ? 'table' : 'database'
  const named = parts.flatMap((part) => bitsIn(part).map((bit) => ({ id: part.id, bit })))
  const on = <T extends Revocation>(items: readonly T[], column: (typeof named)[number]): T[] =>
    items.filter((it) => it.id === column.id && (bitsOf(it) & column.bit) !== 0n)
  const covered = named.map((it) =>
    Math.min(broader, tableLimit(own), limitOf(on(own.revocations, it))),
  )
  const listed = own.grants.filter((it) => it.scope === scope && it.role === role)
  const isRepeated = named.every((it) => on(listed, it).length > 0)
  const isRedundant = covered.every((it) => it === wanted) && !isRepeated
  if (!change.isWithheld && (isRedundant || covered.some((it) => it > wanted))) return obstacle
  if (named.some((it) => levelOf(on(fixedWholeGrants(own), it)) > wanted)) return 'table'
  const isHigher = (it: TableGrant): boolean => LEVELS[it.role] > wanted && !coversFutureColumns(it)
  const added = parts.map(({ id, mask }) => ({ database, role, id, mask, nonce, scope }))
  const lifted = lift(own, parts, change)
  return {
    grants: withItems(withoutBits(own.grants, parts, isHigher), added),
    revocations: broader > wanted ? withoutWrite(lifted, parts, change) : lifted,
  }
}

/** Calls `change` with the rules of each table that the parts belong to. */
function changeEachTable<Refusal extends Obstacle>(
  rules: TableRules,
  { parts: all, otherIds = [] }: TableAccess,
  change: (own: TableRules, parts: Parts) => TableRules | Refusal,
): TableRules | Refusal {
  const grants = Map.groupBy(rules.grants, ({ id }) => id)
  const revocations = Map.groupBy(rules.revocations, ({ id }) => id)
  const tables = Map.groupBy(all, ({ table = 0 }) => table)
  for (const parts of tables.values()) {
    const ids = [...new Set([...parts.map(({ id }) => id), ...(tables.size > 1 ? [] : otherIds)])]
    const own = {
      grants: ids.flatMap((id) => grants.get(id) ?? []),
      revocations: ids.flatMap((id) => revocations.get(id) ?? []),
    }
    const changed = change(own, parts)
    if (typeof changed === 'string') return changed
    replaceItems(grants, ids, changed.grants)
    replaceItems(revocations, ids, changed.revocations)
  }
  return { grants: [...grants.values()].flat(), revocations: [...revocations.values()].flat() }
}

/** Other tables keep their order, so that a repeated grant changes nothing. */
function replaceItems<T extends Revocation>(
  byId: Map<string, T[]>,
  ids: readonly string[],
  items: readonly T[],
): void {
  const added = Map.groupBy(items, ({ id }) => id)
  for (const id of ids) byId.set(id, added.get(id) ?? [])
}

/** A grant that gives nothing new keeps its nonce. */
function wholeGrant(
  own: TableRules,
  parts: Parts,
  { database, role, nonce, scope }: GrantChange,
): TableGrant {
  const old = own.grants.find((it) => coversFutureColumns(it) && it.role === role)
  return { database, role, id: parts[0]!.id, mask: '1', nonce: old?.nonce ?? nonce, scope }
}

/** A grant of `read` leaves a revocation of `write` in place. */
function lift({ revocations }: TableRules, parts: Parts, { role }: GrantChange): Revocation[] {
  return withoutBits(revocations, parts, (it) => LEVELS[it.role] <= LEVELS[role])
}

function withoutWrite(
  revocations: readonly Revocation[],
  parts: Parts,
  { database }: GrantChange,
): Revocation[] {
  const added = parts.map(({ id, mask }) => ({ database, role: 'write', id, mask }) as const)
  return withItems(revocations, added)
}

/** The grants on a whole table from before cluster version 8, which list its columns of that time. */
function fixedWholeGrants({ grants }: TableRules): TableGrant[] {
  return grants.filter((it) => !it.scope && (bitsOf(it) & 1n) === 1n)
}

/** The highest level that a broader grant can give on the table. */
function tableLimit({ revocations }: TableRules): number {
  return limitOf(revocations.filter((it) => (bitsOf(it) & 1n) === 1n))
}

function limitOf(revocations: readonly Revocation[]): number {
  return Math.min(WRITE, ...revocations.map(({ role }) => LEVELS[role] - 1))
}

function levelOf(grants: readonly TableGrant[]): number {
  return Math.max(NONE, ...grants.map(({ role }) => LEVELS[role]))
}

/** Any entry of a table can stand for all of it. */
function wholeOf(parts: Parts): Parts {
  return [{ id: parts[0]!.id, mask: '1' }]
}

function withMasks(parts: Parts, change: (bits: bigint) => bigint): Parts {
  return parts.flatMap((part) => {
    const bits = change(bitsOf(part))
    return bits === 0n ? [] : { id: part.id, mask: bits.toString(16) }
  })
}

function bitsIn(part: Parts[number]): bigint[] {
  const bits: bigint[] = []
  for (let rest = bitsOf(part); rest > 0n; rest &= rest - 1n) bits.push(rest & -rest)
  return bits
}

// The two tables in which a database records what it has done with the mutations of each device.
// They are in its feed, so a device learns an outcome in the same commit as its effects.

import type { Database, OperationOptions } from '@quorumlite/client'
import { captureTables } from '@quorumlite/feed'
import { foldName } from '@quorumlite/wire'
import { LOST, type SyncProblem } from '../api/sync-error.ts'

export const DEVICE_TABLE = 'sync_device'
export const REJECTED_TABLE = 'sync_rejected'

/**
 * A device id counts only together with its user, so nobody can act as the device of another. In the
 * tables, each series of a device's mutations has its own row, whose `device` ends in `.` and the series.
 */
export interface DeviceIdentity {
  readonly user: string
  readonly device: string
}

/** `last` is the number of the last handled mutation. `failures` counts the throws of the next. */
export const DEVICE_SCHEMA: Readonly<Record<string, string>> = {
  [DEVICE_TABLE]: `create table if not exists ${DEVICE_TABLE} (
    user text not null, device text not null, last integer not null, failures integer not null default 0,
    primary key (user, device)) without rowid`,
  [REJECTED_TABLE]: `create table if not exists ${REJECTED_TABLE} (
    user text not null, device text not null, number integer not null, first integer not null,
    code text not null, message text not null,
    primary key (user, device, number)) without rowid`,
}

/** Statements that add a commit to the feed, whichever tables it captures, and leave no row. */
export const ADVANCE_FEED: readonly string[] = [
  `replace into ${DEVICE_TABLE} (user, device, last) values ('', '', 0)`,
  `delete from ${DEVICE_TABLE} where user = '' and device = ''`,
]

const OWN = 'user = :user and device = :device'
const AT_NUMBER = `${OWN} and last = :number - 1`
const MESSAGE_CHARS_MAX = 1000

/** Returns the condition for the rows of all series of a device. `/` is the character after `.`. */
export function rowsOfDevice({ user, device }: DeviceIdentity): { sql: string; params: string[] } {
  return { sql: 'user = ? and device between ? and ?', params: [user, device, `${device}/`] }
}

/** Claims sequence number `:number` for a device. No row changes unless it is the next number. */
export const CLAIM_SQL: string = `update ${DEVICE_TABLE} set last = :number, failures = 0 where ${AT_NUMBER}`

/**
 * Creates the two tables, and makes the feed capture them and the synced ones. It writes only what
 * is missing, so a client needs the role `admin` only for that. Resolves with false if the feed
 * would not capture a synced table that does not exist yet.
 */
export async function prepareDatabase(db: Database, synced: ReadonlySet<string>): Promise<boolean> {
  const existing = await readTableNames(db)
  const creations = missingFrom(existing, DEVICE_SCHEMA)
  if (creations.length > 0) await db.batch(creations)
  const needed = [DEVICE_TABLE, REJECTED_TABLE, ...[...synced].filter((it) => existing.has(it))]
  return (await captureTables(db, needed)) || [...synced].every((it) => existing.has(it))
}

/** Resolves with the names of the ordinary tables, in lower case. */
export async function readTableNames(
  db: Database,
  options?: OperationOptions,
): Promise<Set<string>> {
  const sql =
    "select name from sqlite_schema where type = 'table' and sql not like 'create virtual%'"
  const rows = await db.query<{ name: string }>(sql, [], options)
  return new Set(rows.map(({ name }) => foldName(name)))
}

/**
 * Returns the definitions of the tables that do not exist. A principal that may not change the schema
 * is denied CREATE even for the others.
 */
export function missingFrom(
  existing: ReadonlySet<string>,
  definitions: Readonly<Record<string, string>>,
): string[] {
  return Object.entries(definitions).flatMap(([name, sql]) => (existing.has(name) ? [] : sql))
}

/** Resolves with the number of the last handled mutation, or with undefined for a new device. */
export async function readLast(
  db: Database,
  { user, device }: DeviceIdentity,
): Promise<number | undefined> {
  const sql = `select last from ${DEVICE_TABLE} where ${OWN}`
  const options = { integers: 'number', consistency: 'linearizable' } as const
  const [row] = await db.query<{ last: number }>(sql, { user, device }, options)
  return row?.last
}

/**
 * Makes the device known, with `last` at least at the number that it has had confirmed. If `last`
 * was lower, the database has been restored, and the mutations in between are recorded as lost.
 */
export async function admitDevice(
  db: Database,
  { user, device }: DeviceIdentity,
  confirmed: number,
): Promise<void> {
  const params = { user, device, confirmed }
  const isBehind = `${OWN} and last < :confirmed`
  await db.batch([
    {
      sql: `insert or ignore into ${DEVICE_TABLE} (user, device, last) values (:user, :device, 0)`,
      params: { user, device },
    },
    {
      sql: `replace into ${REJECTED_TABLE} select user, device, :confirmed, last + 1, 'MUTATION_LOST', :message
        from ${DEVICE_TABLE} where ${isBehind}`,
      params: { ...params, message: LOST.message },
    },
    { sql: `update ${DEVICE_TABLE} set last = :confirmed, failures = 0 where ${isBehind}`, params },
  ])
}

/**
 * Rejects the mutation `number` if it is the next one, and resolves with whether it was. The row is
 * never deleted, because a backup of the device that still has the mutation may ask at any time.
 */
export async function recordRejection(
  db: Database,
  { user, device }: DeviceIdentity,
  number: number,
  { code, message }: SyncProblem,
): Promise<boolean> {
  const [, claim] = await db.batch([
    {
      sql: `replace into ${REJECTED_TABLE} select user, device, :number, :number, :code, :message
        from ${DEVICE_TABLE} where ${AT_NUMBER}`,
      params: { user, device, number, code, message: message.slice(0, MESSAGE_CHARS_MAX) },
    },
    { sql: CLAIM_SQL, params: { user, device, number } },
  ])
  return claim!.changes === 1
}

/** Notes that the mutation `number` has thrown, and resolves with how often it has. */
export async function countFailure(
  db: Database,
  { user, device }: DeviceIdentity,
  number: number,
): Promise<number> {
  const sql = `update ${DEVICE_TABLE} set failures = failures + 1 where ${AT_NUMBER} returning failures`
  const { rows } = await db.execute<{ failures: number | bigint }>(sql, { user, device, number })
  return Number(rows[0]?.failures ?? 0)
}

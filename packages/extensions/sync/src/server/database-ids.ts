// A name does not identify a database, which can be dropped and created again. So a device remembers
// the id of the database of its first sync. The id is stored in the database itself, so that it is
// part of every move, copy, export and backup.

import { createHash } from 'node:crypto'
import type { Database, OperationOptions } from '@quorumlite/client'
import { lineageOf } from '@quorumlite/client/internal'
import { type ErrorCode, QuorumliteError } from '@quorumlite/wire'
import { SyncError } from '../api/sync-error.ts'
import { ADVANCE_FEED, DEVICE_SCHEMA, missingFrom, readTableNames } from './sync-tables.ts'

const DATABASE_TABLE = 'sync_database'

/** Ids count only for their tenant, so that the copies of a template do not inherit its ids. */
const SCHEMA = `create table if not exists ${DATABASE_TABLE} (
  number integer primary key, tenant text not null, id text not null, unique (tenant, id))`

const NO_SPACE: ReadonlySet<ErrorCode> = new Set(['DATABASE_FULL', 'DISK_LOW'])

/**
 * Resolves with the ids that the database accepts, and stores them on first use. New devices get the
 * first id.
 *
 * The ids are derived from the catalog instead of being random, so that a backup from before the
 * first sync gets the same ids when it is restored.
 */
export async function readDatabaseIds(
  db: Database,
  tenant: string,
  options: OperationOptions = {},
): Promise<string[]> {
  const stored = await readStoredIds(db, tenant, options)
  if (stored.length > 0) return stored
  const ids = (await lineageOf(db, options)).map((identity) => digestOf(identity).slice(0, 32))
  const sql = `insert or ignore into ${DATABASE_TABLE} (tenant, id) values (?, ?)`
  try {
    // Copies of a template share its cursors, so each needs a commit of its own before a device
    // gets one. A valid cursor then identifies the database.
    const inserts = ids.map((id) => ({ sql, params: [tenant, id] }))
    const definitions = { [DATABASE_TABLE]: SCHEMA, ...DEVICE_SCHEMA }
    const creations = missingFrom(await readTableNames(db, options), definitions)
    await db.batch([...creations, ...inserts, ...ADVANCE_FEED], options)
  } catch (error) {
    // Devices can still pull from a full database. A later request stores the same ids.
    if (!(error instanceof QuorumliteError && NO_SPACE.has(error.code))) throw error
  }
  return ids
}

/**
 * Checks the id that a device has sent. Older devices send none.
 *
 * @throws SyncError WRONG_DATABASE
 */
export async function checkDatabaseId(
  db: Database,
  tenant: string,
  id: string | undefined,
  options?: OperationOptions,
): Promise<void> {
  if (id === undefined || (await readDatabaseIds(db, tenant, options)).includes(id)) return
  const message =
    'the database was dropped and recreated since this device first synced: save what you need ' +
    `from pending(), then call clear() (tenant ${tenant}, id ${id})`
  throw new SyncError('WRONG_DATABASE', message)
}

export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

async function readStoredIds(
  db: Database,
  tenant: string,
  options: OperationOptions,
): Promise<string[]> {
  const sql = `select id from ${DATABASE_TABLE} where tenant = ? order by number`
  try {
    const rows = await db.query<{ id: string }>(sql, [tenant], {
      ...options,
      consistency: 'linearizable',
    })
    return rows.map(({ id }) => id)
  } catch (error) {
    if (error instanceof QuorumliteError && error.message.includes('no such table')) return []
    throw error
  }
}

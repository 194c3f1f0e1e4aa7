// Lets features that need the change feed enable it. The feed shows deleted rows to its readers,
// so offline sync has it capture only the tables that it needs. Such an *automatic* feed is marked,
// so that features which expect the application's choice of tables do not mistake it for that.
//
// Each change is a compare-and-set, so it never overwrites a concurrent `enableChanges`.

import type { Database, OperationOptions } from '@quorumlite/client'
import { foldName, QuorumliteError } from '@quorumlite/wire'
import { DEFAULT_SETTINGS, replaceSettings } from './enable-changes.ts'
import { readSettings } from './stored-cursors.ts'

const LINEARIZABLE = { consistency: 'linearizable' } as const

/**
 * Makes the feed capture these existing tables, besides those that it captures already. Requires
 * the `admin` role only if one is missing. Resolves with whether the feed captures all tables.
 */
export async function captureTables(db: Database, wanted: readonly string[]): Promise<boolean> {
  for (;;) {
    const settings = await readSettings(db, LINEARIZABLE)
    if (settings?.tables.length === 0) return true
    const next = settings ?? { ...DEFAULT_SETTINGS, automatic: true }
    const captured = new Set(next.tables.map(foldName))
    const missing = wanted.filter((table) => !captured.has(foldName(table)))
    if (missing.length === 0) return false
    await replaceSettings(db, settings, { ...next, tables: [...next.tables, ...missing] })
  }
}

/** Enables the feed for all tables, unless the application has configured it. */
export async function captureAllTables(db: Database, options: OperationOptions): Promise<void> {
  for (;;) {
    const settings = await readSettings(db, { ...options, ...LINEARIZABLE })
    if (settings && !settings.automatic) return
    if (await replaceSettings(db, settings, DEFAULT_SETTINGS, options)) return
  }
}

/** @throws QuorumliteError CHANGES_NOT_ENABLED if only offline sync has enabled the feed */
export async function refuseAutomaticFeed(db: Database, options: OperationOptions): Promise<void> {
  if (!(await readSettings(db, { ...options, ...LINEARIZABLE }))?.automatic) return
  const message = `the change feed of database '${db.name}' is enabled only for the tables of offline sync`
  throw new QuorumliteError('CHANGES_NOT_ENABLED', message)
}

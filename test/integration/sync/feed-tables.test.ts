import { DuckDBInstance } from '@duckdb/node-api'
import type { Database } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import { syncToDuckDB } from '@quorumlite/duckdb'
import { changeSettings, deliverWebhook, enableChanges, liveQuery } from '@quorumlite/feed'
import { describe, expect, onTestFinished, test } from 'vitest'
import { DEFAULT_SETTINGS } from '../../../packages/extensions/feed/src/capture/enable-changes.ts'
import { SEED } from '../../support/seed.ts'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { SyncService } from './sync-service.ts'
import { THEATRE } from './theatre.ts'

const run = useSharedCluster(SEED)
const SYNCED = ['sync_device', 'sync_rejected', ...THEATRE.tables].toSorted()

const start = (context: ClusterContext, tables = THEATRE.tables) =>
  SyncService.start(context, {
    ...THEATRE,
    tables,
    schema: `${THEATRE.schema}; create table card (number text)`,
  })
const tablesOf = async (db: Database) => (await changeSettings(db))!.tables?.toSorted()
const deleteCard = (db: Database) =>
  db.execute("insert into card values ('4111-1111'); delete from card")
const feedHasCard = async (db: Database) =>
  (
    await db.query(
      "select 1 from sqlite_quorumlite_changes where instr(rows, cast('4111-1111' as blob))",
    )
  ).length > 0

describe('the feed that sync enables', () => {
  test('records only the synced tables, also beside a live query', () =>
    run(async (context) => {
      await using service = await start(context)
      await service.device('ann')
      await using live = liveQuery(service.db, 'select * from card')
      await live[Symbol.asyncIterator]().next()
      await deleteCard(service.db)
      expect(await feedHasCard(service.db)).toBe(false)
      expect(await tablesOf(service.db)).toEqual(SYNCED)
    }))

  test('has the tables of two handlers that start together', () =>
    run(async (context) => {
      await using first = await start(context, ['wallet'])
      const setup = { ...THEATRE, schema: 'select 1', tables: ['sales'] }
      await using second = await SyncService.start(context, setup)
      await Promise.all([first.device('ann'), second.device('bob')])
      expect(await tablesOf(first.db)).toEqual('sales sync_device sync_rejected wallet'.split(' '))
    }))

  test('does not overwrite a call of enableChanges after it has read the settings', () =>
    run(async (context) => {
      await using service = await start(context)
      await enableChanges(service.db)
      const settings = { ...DEFAULT_SETTINGS, tables: ['sales'], automatic: true }
      const value = { database: service.db.name, settings, expected: '' }
      await sendCaptureRequest(service.db, { kind: 'configureChanges', value }, {})
      expect(await tablesOf(service.db)).toBeUndefined()
    }))

  test('is not taken for a complete feed by a webhook or by DuckDB', () =>
    run(async (context) => {
      await using service = await start(context)
      const { db } = service
      const ann = await service.device('ann')
      await db.execute("insert into card values ('kept')")
      const duckdb = await DuckDBInstance.create()
      onTestFinished(() => duckdb.closeSync())
      const hook = { name: 'a', url: 'http://127.0.0.1:9/', secret: `whsec_${'a'.repeat(32)}` }
      const refusal = { code: 'CHANGES_NOT_ENABLED' }
      await expect(deliverWebhook(db, hook)).rejects.toMatchObject(refusal)
      await expect(syncToDuckDB(db, duckdb)).rejects.toMatchObject(refusal)
      await syncToDuckDB(db, duckdb, { enableChanges: true })
      const copied = await (await duckdb.connect()).runAndReadAll('select number from card')
      expect(copied.getRows()).toEqual([['kept']])
      await service.deploy({})
      await (
        await ann.mutate.book({ seat: 1 })
      ).settled
      expect(await tablesOf(db)).toBeUndefined()
    }))
})

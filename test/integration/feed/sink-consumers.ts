// Stock SQLite and DuckDB as consumers of the random run.

import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { DuckDBInstance } from '@duckdb/node-api'
import type { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { randomBetween, type SeededRandom } from '@quorumlite/runtime'
import { type DuckDBSyncWarning, syncToDuckDB } from '@quorumlite/duckdb'
import type { Client, Database } from 'quorumlite'
import { applyChangeset, type ChangeBatch, changes, toChangeset } from 'quorumlite/changes'
import { expect } from 'vitest'
import { RandomSql } from '../../support/random-sql.ts'
import { duckDBContents, expectedInDuckDB, sqliteContents } from '../../support/sink-contents.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'
import type { Consumer } from './random-run.ts'

/** Merges a random number of batches. Those that it has not applied when it is killed come again. */
export function changesetConsumer(random: SeededRandom): Consumer {
  const copy = new StockSqlite()
  let after = 'snapshot'
  const read = async (db: Database, signal?: AbortSignal): Promise<void> => {
    const options = { after, lossless: true, exactlyOnce: true, snapshotRows: 50 }
    const batches: ChangeBatch[] = []
    for await (const batch of changes(db, { ...options, follow: !!signal, signal })) {
      batches.push(batch)
      if (signal && random.next() < 0.6) continue
      applyChangeset(copy, toChangeset(batches.splice(0)))
      after = batch.cursor
    }
  }
  return {
    follow: read,
    async verify(db) {
      await read(db)
      expect(await sqliteContents(copy)).toEqual(await sqliteContents(db))
    },
  }
}

/**
 * A process that gets SIGKILL. Two more tenants get random SQL meanwhile. They begin as copies of the
 * database, and are dropped and copied again now and then.
 */
export function duckDBConsumer(
  cluster: ProcessCluster,
  client: Client,
  random: SeededRandom,
): Consumer {
  const file = join(cluster.directory, 'copy.duckdb')
  const tenants = ['a', 'b'].map((name) => client.database(name))
  const sql = new RandomSql(random.fork('sql'))
  const existing = new Set<Database>()
  const warnings: DuckDBSyncWarning[] = []
  const write = async (): Promise<void> => {
    const db = tenants[random.next() < 0.5 ? 0 : 1]!
    if (!existing.has(db)) await client.copyDatabase('main', db.name).then(() => existing.add(db))
    else if (random.next() < 0.02)
      await client.dropDatabase(db.name).then(() => existing.delete(db))
    else await sql.run(db)
  }
  return {
    async follow(_db, signal) {
      const script = join(import.meta.dirname, 'duckdb-process.js')
      const child = Subprocess.fork([script, file, cluster.secretFile, ...cluster.addresses], {
        output: 'inherit-stderr',
      })
      try {
        await child.nextMessage()
        do await write()
        while (!signal.aborted)
        // The start of the process may have taken all of its life.
        await setTimeout(randomBetween(random, 0, 600))
      } finally {
        await child.kill()
      }
      expect(await child.closed).toBe('SIGKILL')
      const lines = child.stdout.split('\n').slice(0, -1)
      warnings.push(...lines.map((line) => JSON.parse(line) as DuckDBSyncWarning))
    },
    async verify(db) {
      const duckdb = await DuckDBInstance.create(file)
      const connection = await duckdb.connect()
      const onWarning = (warning: DuckDBSyncWarning): void => void warnings.push(warning)
      try {
        await syncToDuckDB(db, duckdb, { schema: 'one', mixedTypes: true, onWarning })
        await syncToDuckDB(db, duckdb, {
          schema: 'many',
          databases: () => true,
          mixedTypes: true,
          onWarning,
        })
        expect(await duckDBContents(connection, { schema: 'one' })).toEqual(
          await expectedInDuckDB(db),
        )
        for (const each of [db, ...tenants]) {
          const expected = each === db || existing.has(each) ? await expectedInDuckDB(each) : {}
          expect(await duckDBContents(connection, { schema: 'many', tenant: each.name })).toEqual(
            expected,
          )
        }
      } finally {
        connection.closeSync()
        duckdb.closeSync()
      }
      // A new snapshot would hide a change that was lost or repeated.
      const isExpected = ({ kind, database }: DuckDBSyncWarning): boolean =>
        kind === 'column' || (kind === 'rebuild' && tenants.some(({ name }) => name === database))
      expect(warnings.filter((warning) => !isExpected(warning))).toEqual([])
    },
  }
}

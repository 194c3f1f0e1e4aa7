// What the usual builds of SQLite have is available to the SQL of clients.
import { thrownBy } from '@quorumlite/harness/errors'
import type { Connection } from '@quorumlite/sqlite'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type Database, openDatabase, openReader, rows, value } from '../support.ts'

let database: Database
let writer: Connection

beforeEach(async () => {
  database = await openDatabase()
  writer = database.store.connect({ view: 'speculative', writable: true, profile: 'writer' })
  writer.exec('CREATE TABLE t (v); INSERT INTO t VALUES (1), (2), (3), (10)')
})

afterEach(() => {
  vi.unstubAllEnvs()
  database[Symbol.dispose]()
})

test('UPDATE and DELETE have ORDER BY and LIMIT', () => {
  writer.exec('DELETE FROM t ORDER BY v DESC LIMIT 1; UPDATE t SET v = 0 ORDER BY v LIMIT 2')
  expect(rows(writer, 'SELECT v FROM t')).toEqual([[0], [0], [3]])
})

test('soundex and the percentile functions exist', () => {
  const sql = "SELECT soundex('Robert'), median(v), percentile(v, 100) FROM t"
  expect(rows(writer, sql)).toEqual([['R163', 2.5, 10]])
})

test.each(['fts3', 'fts4'])('%s tables can be written, optimized and searched', (module) => {
  writer.exec(`CREATE VIRTUAL TABLE f USING ${module}(body, tokenize=porter);
    INSERT INTO f VALUES ('red apples'), ('green apples'); INSERT INTO f VALUES ('red cars');
    INSERT INTO f(f) VALUES ('optimize')`)
  database.store.publish(database.store.speculativeCount)
  using reader = openReader(database.store)
  const sql = "SELECT body FROM f WHERE f MATCH '(red OR blue) AND apple'"
  expect(rows(reader, sql)).toEqual([['red apples']])
})

test('fts3_tokenizer is refused, because it takes the address of a function', () => {
  const error = thrownBy(() => writer.cached('SELECT fts3_tokenizer(?, ?)'))
  expect(error).toMatchObject({ deniedReason: 'fts3_tokenizer() is not allowed' })
})

test('geopoly tables can be written and searched', () => {
  writer.exec(`CREATE VIRTUAL TABLE g USING geopoly(name);
    INSERT INTO g (_shape, name) VALUES ('[[0,0],[4,0],[0,4],[0,0]]', 'triangle')`)
  const sql = 'SELECT name FROM g WHERE geopoly_contains_point(_shape, 1, 1)'
  expect(value(writer, sql)).toBe('triangle')
})

test.each([
  ['America/New_York', '2024-01-15 12:00:00', '2024-01-15 07:00:00'],
  ['America/New_York', '2024-07-15 12:00:00', '2024-07-15 08:00:00'],
  ['Asia/Kathmandu', '2050-12-31 23:00:00', '2051-01-01 04:45:00'],
])('in %s, %s UTC is %s local time', (zone, utc, local) => {
  vi.stubEnv('TZ', zone)
  const sql = `SELECT datetime('${utc}', 'localtime'), datetime('${local}', 'utc')`
  expect(rows(writer, sql)).toEqual([[local, utc]])
})

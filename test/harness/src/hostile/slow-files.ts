// Database files that take minutes to check or to open.

import { createEngine, exportDatabase } from '@quorumlite/sqlite'

/** Scripts for `fileOf`. */
export const SLOW_CHECK = `UPDATE sqlite_schema
  SET sql = 'CREATE TABLE t (v CHECK (instr(hex(zeroblob(4000000)), hex(zeroblob(500000)) || v)))'`
export const MANY_VIEWS = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100000)
  INSERT INTO sqlite_schema SELECT 'view', 'v' || i, 'v' || i, 0, 'CREATE VIEW v' || i || ' AS SELECT 1' FROM n`

/** A file with a table `t(v)` of one row, after a script that may write to its schema. */
export async function fileOf(script: string): Promise<Uint8Array> {
  using engine = await createEngine()
  const store = engine.createStore('file')
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  const writer = store.connect({ view: 'speculative', writable: true, profile: 'unrestricted' })
  writer.exec(`CREATE TABLE t (v); INSERT INTO t VALUES (1); PRAGMA writable_schema = 1; ${script}`)
  store.publish(store.speculativeCount)
  return Buffer.concat([...exportDatabase(store.pin())])
}

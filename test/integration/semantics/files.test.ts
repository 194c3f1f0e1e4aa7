import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { exportToFile } from '../../../packages/cli/src/export-to-file.ts'
import { readImage } from '../../../packages/cli/src/load/database-image.ts'
import { directoryForSuite } from '../../support/directories.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 36, nodes: 3 })
const directory = directoryForSuite('files')

test('`load` and the shell refuse a script that is not UTF-8, with its line', async () => {
  const insert = "insert into t values ('Zürich');\n"
  const script = Buffer.concat([
    Buffer.from(`create table t (v);\n${insert}`),
    Buffer.from(insert, 'latin1'),
  ])
  const file = join(directory, 'latin1.sql')
  writeFileSync(file, script)
  await expect(readImage(file)).rejects.toThrow(`line 3 of ${file} is not valid UTF-8`)
  await expect(on.shell(script)).rejects.toThrow('line 3 of the script is not valid UTF-8')
  expect(await on.rows('select v from t')).toEqual([['Zürich']])
})

test('`load` runs a script in parts, whose ends may be within strings and triggers', async () => {
  const lines = 'ü;\n'.repeat(100_000)
  const line = 'ü'.repeat(400_000)
  const script = `create table t (v);
    begin;
    insert into t values ('${lines}'), ('${line}');
    create trigger once after insert on t begin ${'select 1;\n'.repeat(30_000)} end;
    savepoint spilled;
    update t set v = zeroblob(10000000);
    rollback to spilled;
    commit`
  const file = join(directory, 'parts.sql')
  writeFileSync(file, script)
  const progress: number[] = []
  const image = await readImage(file, {
    onScriptProgress: (bytes, total) => progress.push(bytes / total),
  })
  expect(progress.length).toBeGreaterThan(3)
  expect(progress.at(-1)).toBe(1)
  await on.run(on.client.importDatabase(on.db.name, image, { replace: true }))
  expect(await on.rows('select v from t')).toEqual([[lines], [line]])

  writeFileSync(file, Buffer.of(10, 0xfc), { flag: 'a' })
  const number = script.split('\n').length + 1
  await expect(readImage(file)).rejects.toThrow(`line ${number} of ${file} is not valid UTF-8`)
})

test('an export without a majority points to stale reads, which rescue the data', async () => {
  const { cluster } = on
  await on.execute("create table t as select 'to be rescued'")
  const leader = await cluster.awaitLeader()
  const lost = cluster.running().filter((i) => i !== leader)
  for (const i of lost) cluster.crash(i)
  await cluster.until(() => cluster.leader() === undefined, 'step down')
  const late = await cluster.connect({ database: on.db.name })
  const file = join(directory, 'rescued.sqlite')
  for (const db of [on.db, late]) {
    await expect(on.run(exportToFile(db, file))).rejects.toMatchObject({
      hint: expect.stringContaining('--consistency stale'),
    })
  }
  const chunks: Uint8Array[] = []
  const rescue = async (): Promise<void> => {
    for await (const chunk of late.export({ consistency: 'stale' })) chunks.push(chunk)
  }
  await on.run(rescue())
  expect(Buffer.concat(chunks).includes('to be rescued')).toBe(true)
  await on.run(late.close())
  for (const i of lost) await cluster.startNode(i)
})

/** For the row `a`, SQLite 3.55 computes an empty blob and quorumlite computes NULL. */
const FIRST_BYTE = 'substr(body, 1, 1)'

function importStockFile(script: string) {
  using stock = new StockSqlite()
  stock.exec(`pragma page_size = 4096; create table t (name, body, first as (${FIRST_BYTE}));
    insert into t values ('a', x''), ('b', x'01'), ('c', null); ${script}`)
  return on.run(on.client.importDatabase(on.db.name, stock.serialize(), { replace: true }))
}

test.each([`(${FIRST_BYTE})`, '(first)', `(name) where ${FIRST_BYTE} is null`])(
  'an import rebuilds an index on %s that another SQLite has computed differently',
  async (key) => {
    await importStockFile(`create index i on t ${key}`)
    const query = `select name from t indexed by i where ${FIRST_BYTE} is null order by name`
    expect(await on.rows(query)).toEqual([['a'], ['c']])
    expect(await on.rows('pragma integrity_check')).toEqual([['ok']])
  },
)

test('an import refuses a file whose index is not unique here', async () => {
  const script = `create unique index i on t (ifnull(${FIRST_BYTE}, 0))`
  await expect(importStockFile(script)).rejects.toMatchObject({
    code: 'UNSUPPORTED_DATABASE_FILE',
    message: expect.stringContaining('an index of table "t" cannot be rebuilt'),
  })
})

// Migrations and dumps that other tools have written run unchanged: see generated/README.md.
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { splitStatements } from '@quorumlite/wire'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 35, nodes: 3 })
const GENERATED = join(import.meta.dirname, 'generated')
const hasStockShell = spawnSync('sqlite3', ['--version']).status === 0

const ROWS = `insert into user values (1, 'ann'), (2, 'bob');
  insert into post values (1, 1, 'one; -- two'), (2, 2, 'a' || char(10) || 'b');
  insert into comment values (1, 1, 2), (2, 2, 1);`
const JOINED = `select title, owner.name as owner, author.name as author from comment join post on post.id = post_id
  join user owner on owner.id = user_id join user author on author.id = author_id order by comment.id`
const COMPARED = [
  JOINED,
  'select type, name, sql from sqlite_schema order by name',
  'select * from sqlite_sequence order by name',
]

function scriptsOf(directory: string): string[] {
  return readdirSync(join(GENERATED, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.sql'))
    .toSorted()
    .map((name) => readFileSync(join(GENERATED, directory, name), 'utf8'))
}

async function expectAllRows(): Promise<void> {
  for (const readFrom of on.nodeIds) {
    expect(await on.rows(JOINED, { readFrom })).toEqual([
      ['one; -- two', 'ann', 'bob'],
      ['a\nb', 'bob', 'ann'],
    ])
  }
  await expect(on.execute('insert into comment values (3, 9, 9)')).rejects.toThrow('FOREIGN KEY')
}

describe.each<[string, (script: string) => Promise<unknown>]>([
  ['execute', (script) => on.execute(script)],
  ['batch', (script) => on.run(on.db.batch(splitStatements(script).map(({ text }) => text)))],
  ['transaction', (script) => on.run(on.db.transaction((tx) => tx.execute(script)))],
  ['the shell', (script) => on.shell(script)],
])('%s', (_, run) => {
  test.each(['drizzle', 'kysely', 'prisma'])(
    'loses no row in the migrations of %s',
    async (tool) => {
      const [create, rebuild] = scriptsOf(tool) as [string, string]
      for (const script of [create, ROWS, rebuild]) await run(script)
      await expectAllRows()
      await expect(on.execute('update user set name = null')).rejects.toThrow('NOT NULL')
      if (!hasStockShell) return
      const wrapped = /^begin;/m.test(rebuild)
        ? rebuild
        : `pragma foreign_keys = off; begin;\n${rebuild}\ncommit;`
      for (const query of COMPARED) {
        const input = ['pragma foreign_keys = on;', create, ROWS, wrapped, `${query};`].join('\n')
        const stock = execFileSync('sqlite3', ['-bail', '-json'], { input, encoding: 'utf8' })
        expect(await on.run(on.db.query(query))).toEqual(JSON.parse(stock))
      }
    },
  )

  test.each(['3.40', '3.53'])('restores a dump of sqlite3 %s', async (version) => {
    await run(readFileSync(join(GENERATED, `dump/sqlite-${version}.sql`), 'utf8'))
    await expectAllRows()
    expect(await on.rows('select seq from sqlite_sequence')).toEqual([[2], [2], [2]])
  })
})

test('a dump with a virtual table is refused with a hint to `load`, which restores it', async () => {
  const dump = readFileSync(join(GENERATED, 'dump/fts5.sql'), 'utf8')
  await expect(on.execute(dump)).rejects.toMatchObject({
    code: 'STATEMENT_REFUSED',
    hint: expect.stringContaining('quorumlite load'),
  })
  await on.run(on.client.importDatabase(on.db.name, await scriptToFile(dump), { replace: true }))
  expect(await on.rows("select * from note('red')")).toEqual([['red apples']])
})

describe('a script for `load`', () => {
  test.each([
    ['drizzle', '', ''],
    ['drizzle', 'begin;', 'commit;'],
    ['prisma', 'begin;', 'commit;'],
  ])('loses no row in the migrations of %s %s', async (tool, begin, commit) => {
    const [create, rebuild] = scriptsOf(tool)
    const script = ['pragma foreign_keys = on;', create, ROWS, begin, rebuild, commit].join('\n')
    await on.run(
      on.client.importDatabase(on.db.name, await scriptToFile(script), { replace: true }),
    )
    await expectAllRows()
  })

  test('may choose a layout and a journal, which changes nothing', async () => {
    const script = `pragma page_size = 8192; pragma auto_vacuum = full; pragma locking_mode = exclusive;
      PRAGMA journal_mode=OFF; create table t as select 1; vacuum; pragma journal_mode = delete`
    await on.run(
      on.client.importDatabase(on.db.name, await scriptToFile(script), { replace: true }),
    )
    expect(await on.rows('select * from t, pragma_page_size')).toEqual([[1, 4096]])
  })

  test('can turn foreign keys on after BEGIN', async () => {
    const script = `pragma synchronous = off; pragma encoding = 'UTF-8'; pragma page_size;
      create table t (id integer primary key, parent references t);
      begin; /* now */ pragma "main".[foreign_keys] ('ON'); insert into t values (1, 2); commit;`
    await expect(scriptToFile(script)).rejects.toThrow('FOREIGN KEY')
  })

  test.each([
    ['foreign_key', 'off'],
    ['foreign_keys', 'of'],
    ['encoding', "'UTF-16'"],
  ])('is refused with PRAGMA %s = %s', async (name, value) => {
    await expect(
      scriptToFile(`pragma ${name} = ${value}; create table t (v)`),
    ).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
      message: expect.stringContaining(`PRAGMA ${name}`),
    })
  })
})

// `load` against the sqlite3 shell, which writes the files and states what they contain.
import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { readDatabaseFile } from 'quorumlite/admin'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { readImage } from '../../../packages/cli/src/load/database-image.ts'
import { useCluster } from './support.ts'

vi.mock('node:fs', async (importOriginal) => {
  const original = await importOriginal<typeof fs>()
  return { ...original, createReadStream: vi.fn(original.createReadStream) }
})

const on = useCluster({ seed: 37, nodes: 1 })
const directory = makeDirectory('load')
const hasStockShell = spawnSync('sqlite3', ['--version']).status === 0

afterAll(() => removeDirectory(directory))

const newPath = (): string => join(makeDirectory('db', directory), 'app.db')
const stock = (file: string, ...commands: string[]): string =>
  execFileSync('sqlite3', ['-bail', file, ...commands], { encoding: 'utf8' })

function edit(file: string, change: (bytes: Buffer) => Buffer): void {
  fs.writeFileSync(file, change(fs.readFileSync(file)))
}

const flip = (fromEnd: number) => (bytes: Buffer) => {
  bytes[bytes.length - fromEnd]! ^= 1
  return bytes
}

/** Loads the file, and compares the results of the queries with those of the shell on the original. */
async function expectAsStock(path: string, ...queries: string[]): Promise<string> {
  const image = await readImage(path)
  await on.run(on.client.importDatabase(on.db.name, image, { replace: true }))
  const loaded = newPath()
  await writeFile(loaded, image.stream())
  const all = ['.mode quote', ...queries, 'pragma integrity_check']
  const expected = stock(path, ...all)
  expect(stock(loaded, ...all)).toBe(expected)
  return expected
}

const FILL = `create table t (n, pad);
  insert into t select 1, hex(randomblob(300)) from generate_series(1, 200);`
const SUM = ['select count(*), sum(n) from t', '.sha3sum']

describe.skipIf(!hasStockShell)('a file in WAL mode', () => {
  function withWal(sql: string, pageBytes = 4096): string {
    const file = newPath()
    const start = `pragma page_size = ${pageBytes}; pragma journal_mode = wal; ${FILL} pragma wal_checkpoint(truncate);`
    stock(file, '.dbconfig no_ckpt_on_close on', start + sql)
    fs.rmSync(`${file}-shm`)
    return file
  }
  const TWO_COMMITS = 'insert into t select * from t; update t set n = 2;'

  test.each([512, 4096, 65_536])(
    'has its commits, through links, with pages of %i',
    { tags: ['posix'] },
    async (size) => {
      const file = withWal(TWO_COMMITS, size)
      const [near, far] = [newPath(), newPath()]
      fs.symlinkSync(file, near)
      fs.symlinkSync(near, far)
      // SQLite does not read this one.
      fs.copyFileSync(`${withWal('delete from t', size)}-wal`, `${far}-wal`)
      expect(await expectAsStock(far, ...SUM)).toContain('400,800')
    },
  )

  test.each<[string, (wal: Buffer) => Buffer, string]>([
    ['a commit that was cut off', (wal) => wal.subarray(0, -10), '400,400'],
    ['a commit with a wrong checksum', flip(9000), '400,400'],
    ['a log with a damaged header', (wal) => flip(wal.length - 13)(wal), '200,200'],
  ])('lacks %s', async (_, damage, sum) => {
    const file = withWal(TWO_COMMITS)
    edit(`${file}-wal`, damage)
    expect(await expectAsStock(file, ...SUM)).toContain(sum)
  })

  test.each([
    [`${TWO_COMMITS} pragma wal_checkpoint(restart); delete from t where rowid = 1`, '399,798'],
    [`${TWO_COMMITS} delete from t where rowid > 1; vacuum`, '1,2'],
  ])('is read after %s', async (sql, sum) => {
    expect(await expectAsStock(withWal(sql), ...SUM)).toContain(sum)
  })

  test('is imported by a program through readDatabaseFile()', async () => {
    const file = withWal(TWO_COMMITS, 1024)
    await expect(
      on.run(on.client.importDatabase(on.db.name, fs.readFileSync(file), { replace: true })),
    ).rejects.toMatchObject({ hint: expect.stringContaining('readDatabaseFile()') })
    await on.run(
      on.client.importDatabase(on.db.name, await readDatabaseFile(pathToFileURL(file)), {
        replace: true,
      }),
    )
    expect(await on.rows(SUM[0]!)).toEqual([[400, 800]])
    await expect(readDatabaseFile(`${file}-wal`)).rejects.toThrow('not an SQLite 3 database')
  })

  test('is refused if a checkpoint runs between the reads of its files', async () => {
    const file = withWal(TWO_COMMITS)
    const open = vi.mocked(fs.createReadStream)
    const { createReadStream } = await vi.importActual<typeof fs>('node:fs')
    open.mockImplementation((path, options) => {
      if (String(path).endsWith('app.db')) stock(file, ...SUM)
      return createReadStream(path, options)
    })
    await expect(readImage(file)).rejects.toThrow('changed while it was being read')
    open.mockReset()
  })

  test('is loaded as it was when it was opened, or refused', async () => {
    const file = withWal(TWO_COMMITS)
    const image = await readImage(file)
    stock(file, '.dbconfig no_ckpt_on_close on', 'update t set n = 3')
    await on.run(on.client.importDatabase(on.db.name, image, { replace: true }))
    stock(file, 'update t set n = 4')
    await expect(
      on.run(on.client.importDatabase(on.db.name, image, { replace: true })),
    ).rejects.toThrow('changed while it was being read')
    expect(await on.rows(SUM[0]!)).toEqual([[400, 800]])
  })
})

describe.skipIf(!hasStockShell)('a file with a journal', () => {
  /** The files as a crash leaves them. The small cache makes SQLite write pages before the commit. */
  function crashed(setting: string): string {
    const [file, copy] = [newPath(), newPath()]
    stock(
      file,
      `${setting}; ${FILL} pragma cache_size = 5; begin; update t set n = 2; insert into t select * from t`,
      `.system cp ${file} ${copy}`,
      `.system cp ${file}-journal ${copy}-journal`,
    )
    return copy
  }

  test.each(['synchronous = full', 'synchronous = off', 'page_size = 1024'])(
    'lacks the incomplete transaction, with %s',
    { tags: ['posix'] },
    async (setting) => {
      const link = newPath()
      fs.symlinkSync(crashed(`pragma ${setting}`), link)
      expect(await expectAsStock(link, ...SUM)).toContain('200,200')
    },
  )

  test('is rolled back only up to a record with a wrong checksum', async () => {
    const file = crashed('pragma synchronous = off')
    // A record that would erase page 2.
    const record = Buffer.alloc(4 + 4096 + 4)
    record.writeUInt32BE(2)
    edit(`${file}-journal`, (journal) => Buffer.concat([journal, record]))
    expect(await expectAsStock(file, ...SUM)).toContain('200,200')
  })

  test.each([
    ['exists', '200,200'],
    ['was deleted', '200,400'],
  ])('follows its super-journal, which %s', async (state, sum) => {
    const file = newPath()
    const saved = `${file}.saved`
    const update = `${FILL} pragma synchronous = off; begin; update t set n = 2`
    stock(file, update, `.system cp ${file}-journal ${saved}`, 'commit')
    const name = Buffer.from(`${file}-mj01`)
    if (state === 'exists') fs.writeFileSync(name, `${file}-journal\0`)
    const journal = fs.readFileSync(saved)
    const u32 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex')
    const end = [u32(name.length), u32(name.reduce((a, b) => a + b)), journal.subarray(0, 8)]
    fs.writeFileSync(`${file}-journal`, Buffer.concat([journal, u32(2 ** 18 + 1), name, ...end]))
    expect(await expectAsStock(file, ...SUM)).toContain(sum)
  })

  test('keeps a commit whose journal persists', async () => {
    const file = newPath()
    stock(file, `pragma journal_mode = persist; ${FILL} update t set n = 2`)
    expect(await expectAsStock(file, ...SUM)).toContain('200,400')
  })
})

describe.skipIf(!hasStockShell)('a file with another layout', () => {
  const CONTENT = `pragma user_version = -7; pragma application_id = 99;
    create table plain (v, "we""ird" text default "old style" check ("we""ird" <> "no"));
    insert into plain (rowid, v) values (-5, x''), (3, ''), (9, 2.0), (12, 9223372036854775807),
      (40, 'ā😀' || char(0xff5e)), (41, null), (77, zeroblob(70000)), (78, '1');
    create table shadowed (rowid, g as (rowid * 2) stored, h as (g + 1));
    insert into shadowed (oid, rowid) values (8, 1);
    create table counted (id integer primary key autoincrement, name unique, up references counted);
    insert into counted values (4, 'ā', 99), (6, 'z', null), (50, 'gone', null);
    delete from counted where id = 50;
    create table keyed (k text primary key, v) without rowid;
    insert into keyed values ('ā', 1), ('z', 2), ('😀', 3);
    create index partial on keyed (lower(k) desc) where v > 1;
    create view broken as select * from nowhere;
    create trigger logged after insert on counted begin insert into plain (v) values ('fired'); end;
    create virtual table note using fts5(body);
    insert into note (rowid, body) values (7, 'Zürich am See');
    create virtual table box using rtree(id, x0, x1);
    insert into box values (3, 1, 2);
    ${FILL} analyze;`
  const QUERIES = [
    'select rowid, type, name, tbl_name, sql from sqlite_schema',
    ...['user_version', 'application_id', 'auto_vacuum'].map((name) => `pragma ${name}`),
    ...['plain', 'shadowed', 'counted', 'sqlite_sequence', 'sqlite_stat1', 'box', 't'].map(
      (table) => `select _rowid_, * from ${table} order by 1`,
    ),
    'select * from keyed order by v',
    "select rowid, * from note('zurich')",
  ]

  test.each([
    'pragma page_size = 512',
    'pragma page_size = 1024; pragma auto_vacuum = full',
    'pragma page_size = 65536; pragma auto_vacuum = incremental',
    "pragma encoding = 'UTF-16le'",
    "pragma encoding = 'UTF-16be'; pragma page_size = 8192; pragma journal_mode = wal",
    '.filectrl reserve_bytes 32',
    'pragma auto_vacuum = full',
  ])('keeps its content after %s', async (layout) => {
    const file = newPath()
    stock(file, layout, CONTENT, ...(layout.startsWith('.') ? ['vacuum'] : []))
    await expectAsStock(file, ...QUERIES)
    await on.execute("insert into counted (name) values ('new')")
    expect(await on.rows("select id from counted where name = 'new'")).toEqual([[51]])
    expect(await on.rows('pragma integrity_check')).toEqual([['ok']])
  })

  test.each<[string, (bytes: Buffer) => Buffer]>([
    ['bytes after its last page', (bytes) => Buffer.concat([bytes, Buffer.alloc(100, 1)])],
    ['a newer write version', (bytes) => bytes.fill(3, 18, 19)],
  ])('is read with %s', async (_, change) => {
    const file = newPath()
    stock(file, FILL)
    edit(file, change)
    await expectAsStock(file, ...SUM)
  })

  test.each<[string, (bytes: Buffer) => Buffer]>([
    ['an incomplete page', (bytes) => bytes.subarray(0, -100)],
    ['a page that has lost its rows', (bytes) => bytes.fill(0, 5 * 1024 + 3, 5 * 1024 + 5)],
    ['a newer read version', (bytes) => bytes.fill(3, 19, 20)],
    ['half of a header', (bytes) => bytes.subarray(0, 50)],
  ])('is refused with %s', async (_, damage) => {
    const file = newPath()
    stock(file, `pragma page_size = 1024; ${FILL}`)
    edit(file, damage)
    await expect(readImage(file)).rejects.toMatchObject({ code: 'UNSUPPORTED_DATABASE_FILE' })
  })
})

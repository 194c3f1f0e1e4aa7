// The statements behind the grid, through a real gateway, against a model of the rows.

import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Gateway } from '../../../packages/extensions/console/src/api/gateway.ts'
import { noResponse } from '../../../packages/extensions/console/src/api/gateway-error.ts'
import { SqlClient } from '../../../packages/extensions/console/src/api/sql-client.ts'
import { runScript } from '../../../packages/extensions/console/src/runs/script-run.ts'
import { splitScript } from '../../../packages/extensions/console/src/sql/script.ts'
import {
  describeTable,
  listTables,
  type Table,
} from '../../../packages/extensions/console/src/sql/schema.ts'
import { StagedEdits } from '../../../packages/extensions/console/src/sql/staged-edits.ts'
import { type Filter, isUnclear } from '../../../packages/extensions/console/src/sql/filter.ts'
import { TableQuery } from '../../../packages/extensions/console/src/sql/table-query.ts'
import {
  Excerpt,
  parseTypedEdit,
  toLiteral,
  type Value,
} from '../../../packages/extensions/console/src/values.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { type ServedNode, serveNode } from './served-node.ts'

let node: ServedNode
let client: SqlClient

beforeAll(async () => {
  node = await serveNode()
  const token = await node.tokenOf('ada', 'write', 'main')
  client = new SqlClient(new Gateway(new URL(node.url), token, () => undefined), 'main')
})

afterAll(() => node[Symbol.asyncDispose]())

const NAME = '"a ""table"""'

async function create(definition: string, rows: Value[][]): Promise<Table> {
  await node.ql.db.batch([
    `drop table if exists ${NAME}`,
    `create table ${NAME} ${definition}`,
    ...rows.map((params) => ({
      sql: `insert into ${NAME} values (${params.map(() => '?').join()})`,
      params,
    })),
  ])
  return describeTable(client, (await listTables(client))[0]!)
}

const values: fc.Arbitrary<Value> = fc.oneof(
  fc.constantFrom<Value>(null, 2n ** 63n - 1n, -(2n ** 63n), '', '1', "'", 'ü'.repeat(600)),
  fc.constantFrom<Value>(
    '\ufeffa',
    'a\0b',
    'a\ufffd',
    `a\0${'\ufffd'.repeat(600)}`,
    '\ufffd😀'.repeat(300),
  ),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.double({ noNaN: true, noDefaultInfinity: true, noInteger: true }),
  fc.string({ unit: 'grapheme' }),
  fc.uint8Array(),
  fc.uint8Array({ minLength: 1020, maxLength: 1030 }),
)

test.each([
  '(k integer primary key, a, b)',
  '(k, a, b, primary key (k, a)) without rowid',
  '(rowid, "t.""", _ROWID_)',
])('random edits of %s are saved exactly', async (definition) => {
  const edit = fc.record({
    row: fc.nat(5),
    action: fc.constantFrom('set', 'set', 'delete'),
    value: values,
  })
  const cases = fc.record({
    rows: fc.array(
      fc.tuple(
        values.filter((it) => it !== null),
        values,
      ),
      { minLength: 6, maxLength: 6 },
    ),
    changes: fc.array(edit),
    added: values,
  })
  const property = fc.property(cases, async ({ rows, changes, added }) => {
    const model: Value[][] = rows.map((row, i) => [2n ** 62n + BigInt(i), ...row])
    const table = await create(definition, model)
    const query = new TableQuery(client, table, [], { column: 0, descending: false })
    const loaded = await query.rows(0, 100)
    for (const [i, row] of loaded.entries()) {
      const whole = row.cells.map(async (it, column) =>
        it instanceof Excerpt ? query.value(row, i, column) : it,
      )
      expect(await Promise.all(whole)).toEqual(model[i])
    }
    const edits = new StagedEdits(table)
    const deleted = new Set<number>()
    for (const { row, action, value } of changes) {
      if (action === 'set') edits.update(loaded[row]!, 2, (model[row]![2] = value))
      else edits.toggleDeletion(loaded[row]!)
      if (action === 'delete' && !deleted.delete(row)) deleted.add(row)
    }
    edits.insert()
    model.push([2n ** 62n + 9n, 'new', added])
    for (const [column, value] of model.at(-1)!.entries())
      edits.inserts[0]!.values.set(column, value)
    await edits.save(client)
    const options = { values: true, integers: 'bigint' } as const
    const saved = await node.ql.db.query(`select * from ${NAME} order by 1`, [], options)
    const expected = model.filter((_, i) => !deleted.has(i))
    expect(saved.map((row) => row.map(toLiteral))).toEqual(
      expected.map((row) => row.map(toLiteral)),
    )
  })
  await fc.assert(property, { seed: SEED, numRuns: 20 })
})

test.each([
  ["set a = 'ONE' where k = 1", true],
  ["set b = 'other' where k = 2", true],
  ['set k = 7 where k = 1', true],
  ["set b = 'other' where k = 1", true],
  ["set b = 'x' where k = 1", false],
])('after another client has run "update %s", saving conflicts: %s', async (change, conflicts) => {
  const rows = [
    [1n, 'one', 'x'],
    [2n, 'two', 'x'],
  ]
  const table = await create('(k integer primary key, a text collate nocase, b)', rows)
  const [first, second] = await new TableQuery(client, table, []).rows(0, 2)
  const edits = new StagedEdits(table)
  edits.update(first!, 1, 'mine')
  edits.toggleDeletion(second!)
  await node.ql.db.execute(`update ${NAME} ${change}`)
  const before = await node.ql.db.query(`select * from ${NAME}`)
  const error = await edits.save(client).catch((cause: { code: string }) => cause.code)
  expect([error, edits.size]).toEqual(conflicts ? ['CONFLICT', 2] : [undefined, 0])
  const after = await node.ql.db.query(`select * from ${NAME}`)
  expect(after).toEqual(conflicts ? before : [{ k: 1, a: 'mine', b: 'x' }])
})

test.each<[Filter['operator'], string, bigint[]]>([
  ['=', '5', [1n, 2n]],
  ['≠', '5', [3n, 4n, 5n, 6n]],
  ['=', "x'00ff'", [5n]],
  ['=', '9007199254740993', [6n]],
  ['contains', '%', [3n]],
  ['<', '6', [1n, 2n]],
  ['is null', '', [4n]],
])('the filter %s %s', async (operator, text, keys) => {
  const cells = [5n, '5', '5%', null, Uint8Array.of(0, 255), 2n ** 53n + 1n]
  const table = await create(
    '(k, a)',
    cells.map((cell, i) => [BigInt(i + 1), cell]),
  )
  const query = new TableQuery(client, table, [{ column: 1, operator, text }])
  expect((await query.rows(0, 10)).map((row) => row.cells[0])).toEqual(keys)
  expect(await query.count()).toBe(keys.length)
})

test.each<[Filter['operator'], string, bigint[]]>([
  ['contains', 'зоя', [1n]],
  ['starts with', 'ΟΔΌΣ', [2n]],
  ['contains', 'É[*?', [3n]],
  ['contains', 'é*', []],
  ['starts with', 'оя', []],
])('the filter %s %s ignores case in any script', async (operator, text, keys) => {
  const rows = ['Зоя', 'οδός 5', 'café[*?]'].map((cell, i) => [BigInt(i + 1), cell])
  const query = new TableQuery(client, await create('(k, a)', rows), [
    { column: 1, operator, text },
  ])
  expect((await query.rows(0, 10)).map((row) => row.cells[0])).toEqual(keys)
})

/** Creates a table, runs more statements, and loads the rows as the grid does. */
async function load(definition: string, values: Value[][], more?: string) {
  const table = await create(definition, values)
  if (more) await node.ql.db.execute(more)
  const query = new TableQuery(client, table, [])
  return { query, rows: await query.rows(0, 100), edits: new StagedEdits(table) }
}

const stored = () => node.ql.db.query(`select * from ${NAME}`, [], { values: true })

test.each([
  '(k integer primary key, a, b)',
  '(k text primary key, a, b)',
  '(k primary key, a, b) without rowid',
  '(k, a, b)',
])('an edit of %s reaches only a row that is as the user saw it', async (definition) => {
  const few = fc.constantFrom<Value>(
    null,
    'x',
    'X',
    1n,
    'p\ufffd',
    'q\ufffd',
    'y'.repeat(2000),
    'z'.repeat(2000),
  )
  const pair = fc.tuple(few, few)
  const step = fc.record({
    seen: pair,
    mine: fc.constantFrom('set', 'delete', 'none'),
    // Another client leaves the row alone, deletes it, or gives its key to a new record.
    theirs: fc.oneof(fc.constantFrom('none' as const, 'delete' as const), pair),
    choice: fc.constantFrom('keep' as const, 'drop' as const),
  })
  const property = fc.property(fc.array(step, { minLength: 3, maxLength: 4 }), async (steps) => {
    const keyOf = (i: number): Value => (definition.includes('text') ? `${i}` : BigInt(i))
    const { query, rows, edits } = await load(
      definition,
      steps.map(({ seen }, i) => [keyOf(i), ...seen]),
    )
    const now = steps.map(({ seen, theirs }) =>
      theirs === 'none' ? seen : theirs === 'delete' ? undefined : theirs,
    )
    for (const [i, { mine }] of steps.entries()) {
      if (mine === 'set') edits.update(rows[i]!, 2, 'first')
      if (mine === 'delete') edits.toggleDeletion(rows[i]!)
      const params = [keyOf(i), ...(now[i] ?? [])]
      const sql = now[i]
        ? `update ${NAME} set a = ?2, b = ?3 where k = ?1`
        : `delete from ${NAME} where k = ?`
      await node.ql.db.execute(sql, params)
    }
    // Editing a reloaded row again must not make the first edit apply to it.
    for (const row of await query.rows(0, 100))
      if (steps[Number(row.cells[0])]!.mine === 'set') edits.update(row, 2, 'mine')

    const conflicting = [...steps.keys()].filter(
      (i) => steps[i]!.mine !== 'none' && !isDeepStrictEqual(now[i], steps[i]!.seen),
    )
    if (conflicting.length > 0) {
      const before = await stored()
      await expect(edits.save(client)).rejects.toMatchObject({ code: 'CONFLICT' })
      expect(await stored()).toEqual(before)
    }
    await edits.findConflicts(client)
    const found = new Map(edits.conflicts.map((it) => [Number(it.edit.row!.cells[0]), it]))
    expect([...found.keys()].toSorted((a, b) => a - b)).toEqual(conflicting)
    for (const [i, conflict] of found) edits.resolve(conflict, steps[i]!.choice)
    if (edits.size > 0) await edits.save(client)

    const expected = steps.flatMap(({ mine, choice }, i) => {
      const applied = conflicting.includes(i) && choice === 'drop' ? 'none' : mine
      if (!now[i] || applied === 'delete') return []
      return [[keyOf(i), now[i][0], applied === 'set' ? 'mine' : now[i][1]]]
    })
    const options = { values: true, integers: 'bigint' } as const
    expect(await node.ql.db.query(`select * from ${NAME} order by k`, [], options)).toEqual(
      expected,
    )
  })
  await fc.assert(property, { seed: SEED, numRuns: scaled(6, { nightly: 200 }) })
})

test('a row with 1,500 columns is compared in full', async () => {
  const cells = Array.from({ length: 1_500 }, (_, i) => BigInt(i))
  const { rows, edits } = await load(`(${cells.map((i) => `c${i}`).join()})`, [cells])
  edits.update(rows[0]!, 0, 'mine')
  await node.ql.db.execute(`update ${NAME} set c1499 = 0`)
  await expect(edits.save(client)).rejects.toMatchObject({ code: 'CONFLICT' })
  await node.ql.db.execute(`update ${NAME} set c1499 = 1499`)
  await edits.save(client)
  expect((await stored())[0]![0]).toBe('mine')
})

test('an edit does not reach a row that another edit has moved to its key', async () => {
  const { rows, edits } = await load(
    `(k integer primary key, parent references ${NAME} on delete cascade, a)`,
    [
      [1n, null, 'parent'],
      [2n, 1n, 'child'],
      [3n, null, 'other'],
    ],
  )
  edits.toggleDeletion(rows[0]!)
  edits.update(rows[2]!, 0, 2n)
  edits.update(rows[1]!, 2, 'for the child')
  await expect(edits.trial(client)).rejects.toMatchObject({ code: 'SKIPPED' })
})

test('a lost save is not reported as done because another record has its values', async () => {
  const { rows, edits } = await load('(k integer primary key, name, state)', [[1n, 'Bob', 'open']])
  edits.update(rows[0]!, 2, 'paid')
  const spy = vi.spyOn(client, 'transaction').mockRejectedValue(noResponse(true))
  await expect(edits.save(client)).rejects.toMatchObject({ code: 'NO_RESPONSE' })
  spy.mockRestore()
  await node.ql.db.execute(`replace into ${NAME} values (1, 'Carla', 'paid')`)
  await expect(edits.save(client)).rejects.toMatchObject({ code: 'CONFLICT' })
})

test.each(['real', 'integer', 'decimal(9, 2)', 'date', '', 'text'])(
  'a filter on numbers in a column of type "%s" compares them by value, or asks',
  async (type) => {
    const amounts = fc.integer({ min: -3e6, max: 3e6 }).map((cents) => cents / 100)
    const numbers = await fc.sample(amounts, { seed: SEED, numRuns: 30 })
    const cells = [...numbers, 'n/a', null]
    const table = await create(
      `(k, a ${type})`,
      cells.map((cell, i) => [BigInt(i), cell]),
    )
    const orders = {
      '<': (a: number, b: number) => a < b,
      '≤': (a: number, b: number) => a <= b,
      '>': (a: number, b: number) => a > b,
      '≥': (a: number, b: number) => a >= b,
    }
    const property = fc.property(
      fc.constantFrom(...(Object.keys(orders) as (keyof typeof orders)[])),
      fc.oneof(amounts, fc.constantFrom(...numbers)),
      fc.constantFrom('', 'en-US', 'de-DE', 'fr-FR', 'de-CH', 'ar-EG'),
      fc.constantFrom('', '', ' €', '%'),
      async (operator, bound, locale, unit) => {
        const digits = locale
          ? bound.toLocaleString(locale, { minimumFractionDigits: 2 })
          : `${bound}`
        const typed = { column: 1, operator, text: digits + unit }
        const asks = await isUnclear(client, table, typed)
        if (!locale && !unit) expect(asks).toBe(type === 'text')
        const query = new TableQuery(client, table, [asks ? { ...typed, value: bound } : typed])
        expect((await query.rows(0, 100)).map(({ cells: [k] }) => Number(k))).toEqual(
          [...numbers.keys()].filter((i) => orders[operator](numbers[i]!, bound)),
        )
      },
    )
    await fc.assert(property, { seed: SEED, numRuns: scaled(12, { nightly: 500 }) })
  },
)

test.each([
  ['text constraint "type decimal(30,2)"', ['9.5', '25', '100'], '9.504', '1,000'],
  ['real constraint "type decimal(9,2)"', ['9.5', '25', '100'], '9.504', '10,5'],
  ['text collate decimal', ['9.5', '25', '100'], '9.504', '1,000'],
  [
    'text constraint "type timestamptz"',
    ['2027-01-31 08:00', '2027-01-31 12:00', '2028-01-01'],
    '2027-01-31 11:00+02',
    '2027',
  ],
  [
    'integer constraint "type date epoch-ms"',
    ['1969-01-31', '2027-02-01', '2028-01-01'],
    '2027-01-31',
    '31.1.2027',
  ],
])(
  'a column declared as %s is filtered and edited by its type',
  async (type, cells, bound, bad) => {
    const table = await create(
      `(k, a ${type})`,
      cells.map((cell, i) => [BigInt(i), cell]),
    )
    const keys = async (operator: Filter['operator'], text: string) => {
      const filter = { column: 1, operator, text }
      expect(await isUnclear(client, table, filter)).toBe(false)
      const query = new TableQuery(client, table, [filter], { column: 1, descending: true })
      return (await query.rows(0, 9)).map(({ cells: [k] }) => Number(k))
    }
    expect([
      await keys('>', bound),
      await keys('=', cells[1]!),
      await keys('≠', cells[1]!),
    ]).toEqual([[2, 1], [1], [2, 0]])
    expect(await isUnclear(client, table, { column: 1, operator: '<', text: bad })).toBe(true)
    const { columnType } = table.columns[1]!
    expect(parseTypedEdit(columnType!, bad)).toBeUndefined()
    const load = () => new TableQuery(client, table, []).rows(0, 9)
    const [first, second] = await load()
    const typed = parseTypedEdit(columnType!, cells[1]!)!
    expect(typed).toEqual(second!.cells[1])
    const edits = new StagedEdits(table)
    edits.update(first!, 1, typed)
    await edits.save(client)
    expect((await load())[0]!.cells[1]).toEqual(typed)
  },
)

test('a filter compares dates as text, and asks about a year', async () => {
  const table = await create('(k, a date)', [
    [1n, '2023-05-01'],
    [2n, '2024-05-01'],
  ])
  const year = { column: 1, operator: '>', text: '2024' } as const
  const day = { ...year, text: '2024-01-01' }
  expect([await isUnclear(client, table, year), await isUnclear(client, table, day)]).toEqual([
    true,
    false,
  ])
  for (const filter of [{ ...year, value: '2024' }, day])
    expect(await new TableQuery(client, table, [filter]).rows(0, 9)).toMatchObject([{ key: [2n] }])
})

test.each([
  ['text', `'${'x'.repeat(2000)}a'`, `'${'x'.repeat(2000)}b'`],
  ['a blob', `x'${'00'.repeat(2000)}01'`, `x'${'00'.repeat(2000)}02'`],
  ['invalid UTF-8', "cast(x'61fe' as text)", "cast(x'61ff' as text)"],
])(
  'a change of %s that keeps its size conflicts with an edit and a deletion',
  async (_, old, next) => {
    for (const isDeleted of [false, true]) {
      const { query, rows, edits } = await load(
        '(k integer primary key, a)',
        [[1n, null]],
        `update ${NAME} set a = ${old}`,
      )
      await query.value(rows[0]!, 0, 1)
      if (isDeleted) edits.toggleDeletion(rows[0]!)
      else edits.update(rows[0]!, 1, 'mine')
      await node.ql.db.execute(`update ${NAME} set a = ${next}`)
      await expect(edits.save(client)).rejects.toMatchObject({ code: 'CONFLICT' })
      await node.ql.db.execute(`update ${NAME} set a = ${old}`)
      await edits.save(client)
      expect(await stored()).toEqual(isDeleted ? [] : [[1, 'mine']])
    }
  },
)

test.each([
  ['unique on conflict ignore', 'one'],
  ['unique on conflict replace', 'one'],
  ['not null on /* */ conflict replace default 0', null],
])('a column that is %s refuses %s', async (constraint, value) => {
  for (const isNew of [false, true]) {
    const { rows, edits } = await load(`(k integer primary key, a ${constraint})`, [
      [1n, 'one'],
      [2n, 'two'],
    ])
    if (isNew) {
      edits.insert()
      edits.inserts[0]!.values.set(1, value)
    } else edits.update(rows[1]!, 1, value)
    await expect(edits.save(client)).rejects.toThrow('constraint failed')
    expect([await stored(), edits.isLocked]).toEqual([
      [
        [1, 'one'],
        [2, 'two'],
      ],
      false,
    ])
  }
})

test.each(['update', 'delete'])('a trigger that skips the %s makes saving fail', async (action) => {
  const trigger = `create trigger skip before ${action} on ${NAME} begin select raise(ignore); end`
  const { rows, edits } = await load('(k integer primary key, a)', [[1n, 'one']], trigger)
  if (action === 'update') edits.update(rows[0]!, 1, 'mine')
  else edits.toggleDeletion(rows[0]!)
  await expect(edits.save(client)).rejects.toMatchObject({ code: 'SKIPPED' })
})

test.each([
  ['nocase', 'A'],
  ['rtrim', 'a '],
])('a binary key identifies one row in a column with the collation %s', async (collation, twin) => {
  const definition = `(k text collate ${collation}, v, primary key (k collate binary)) without rowid`
  const { rows, edits } = await load(definition, [
    ['a', 1n],
    [twin, 1n],
  ])
  const own = rows.find(({ key }) => key[0] === 'a')!
  edits.toggleDeletion(own)
  edits.update(
    rows.find((row) => row !== own)!,
    1,
    2n,
  )
  await edits.save(client)
  expect(await stored()).toEqual([[twin, 2]])
})

test('a trial counts the rows that foreign keys and triggers change, and saving keeps to them', async () => {
  const { rows, edits } = await load(
    `(k integer primary key, parent references ${NAME} on delete cascade)`,
    [
      [1n, null],
      [2n, 1n],
      [3n, null],
    ],
    `create table child (k references ${NAME} on delete set null); insert into child values (1), (2), (3);
    create table log (k); create trigger logging after update on child begin insert into log values (old.k); end`,
  )
  edits.toggleDeletion(rows[0]!)
  const { effects } = await edits.trial(client)
  expect(effects).toEqual([
    { table: 'a "table"', action: 'delete', rows: 1 },
    { table: 'child', action: 'update', rows: 2 },
    { table: 'log', action: 'insert', rows: 2 },
  ])
  expect(await stored()).toHaveLength(3)
  await node.ql.db.execute('insert into child values (1)')
  await expect(edits.save(client, effects)).rejects.toMatchObject({ code: 'SIDE_EFFECTS' })
  await edits.save(client, (await edits.trial(client)).effects)
  expect(await stored()).toEqual([[3, null]])
  await node.ql.db.execute('drop table child; drop table log')
})

test('the rows of a virtual table are edited', async () => {
  await node.ql.db.execute(
    "create virtual table words using fts5(a); insert into words values ('x'), ('y')",
  )
  const entry = (await listTables(client)).find(({ name }) => name === 'words')!
  const edits = new StagedEdits(await describeTable(client, entry))
  const [first, second] = await new TableQuery(client, edits.table, []).rows(0, 2)
  edits.toggleDeletion(first!)
  edits.update(second!, 0, 'mine')
  edits.insert()
  edits.inserts[0]!.values.set(0, 'new')
  await edits.save(client)
  expect(await node.ql.db.query('select a from words')).toEqual([{ a: 'mine' }, { a: 'new' }])
  await node.ql.db.execute('drop table words')
})

test.each(
  [
    '(k integer primary key, a)',
    '(k, a)',
    '(k default (hex(randomblob(8))) primary key, a) without rowid',
  ].flatMap((definition) => [
    [definition, 'request'],
    [definition, 'response'],
  ]),
)(
  'edits of %s are applied once if the %s is lost and the user saves again',
  async (definition, lost) => {
    const { rows, edits } = await load(definition, [
      [1n, 'same'],
      [2n, 'old'],
      [3n, 'gone'],
    ])
    edits.update(rows[1]!, 1, 'mine')
    edits.toggleDeletion(rows[2]!)
    for (let i = 0; i < 2; i++) edits.insert()
    for (const { values } of edits.inserts) values.set(1, 'same')
    const send = client.transaction.bind(client)
    const spy = vi.spyOn(client, 'transaction').mockImplementation(async (statements, mode) => {
      if (mode !== 'write') return send(statements, mode)
      if (lost === 'response') await send(statements, mode)
      throw noResponse(true)
    })
    await expect(edits.save(client)).rejects.toMatchObject({ code: 'NO_RESPONSE' })
    spy.mockRestore()
    expect(edits.isLocked).toBe(true)
    await edits.save(client)
    expect((await stored()).map((row) => row[1]).join()).toMatch(/^(same,)*mine(,same)*$/)
    expect([(await stored()).length, edits.size]).toEqual([4, 0])
  },
)

test('the gateway runs a change once if the browser resends it', async () => {
  await create('(k)', [])
  const spy = vi.spyOn(globalThis, 'fetch')
  await client.transaction([{ sql: `insert into ${NAME} values (1)` }], 'write')
  const request = spy.mock.calls[0]!
  spy.mockRestore()
  const response = await fetch(...request)
  expect([response.status, await response.text()]).toEqual([
    409,
    expect.stringContaining('OUTCOME_UNKNOWN'),
  ])
  expect(await stored()).toEqual([[1]])
})

test.each([
  ['create temp table tt as select 1 a; select * from tt', [1n], []],
  [
    'create table temp.tt (a); insert into tt values (1); insert into $ select a from tt',
    undefined,
    [1],
  ],
  [
    'create temp view v as select 1; begin; insert into $ select * from v; rollback; select * from v',
    [1n],
    [],
  ],
  [
    'begin; create temp table tt as select 1; commit; insert into $ select * from tt',
    undefined,
    [1],
  ],
  [
    'create temp table tt (a); insert into $ values (1); begin; insert into $ values (2)',
    undefined,
    [1],
  ],
])('a temporary object lasts until the end of the script: %s', async (script, row, keys) => {
  await create('(k)', [])
  const run = await runScript(
    client,
    splitScript(script.replaceAll('$', NAME)),
    true,
    new AbortController().signal,
  )
  expect([run.error, run.results.at(-1)!.rows[0], (await stored()).flat()]).toEqual([
    undefined,
    row,
    keys,
  ])
})

test('a script with a temporary object reports which statements a failure has undone', async () => {
  await create('(k)', [])
  const script = `insert into ${NAME} values (1); create temp table tt (a); insert into ${NAME} values (2); select nothing_`
  const run = await runScript(client, splitScript(script), true, new AbortController().signal)
  expect([run.failed?.sql, run.undoneFrom, await stored()]).toEqual(['select nothing_', 1, [[1]]])
})

test('a reader can use a temporary table', async () => {
  const token = await node.tokenOf('reader', 'read', 'main')
  const reader = new SqlClient(new Gateway(new URL(node.url), token, () => undefined), 'main')
  const script = splitScript('create temp table tt as select 1 a; select * from tt')
  const run = await runScript(reader, script, false, new AbortController().signal)
  expect([run.error, run.results.at(-1)?.rows]).toEqual([undefined, [[1n]]])
})

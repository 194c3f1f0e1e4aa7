import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { loadCsv } from '@quorumlite/load/csv'
import { migrate } from '@quorumlite/migrations'
import { CsvWriter } from '@quorumlite/wire'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { RowReader } from '../../../packages/extensions/load/src/csv/row-reader.ts'
import { decodeText } from '../../../packages/extensions/load/src/input/decode-text.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 41, nodes: 1 })
let tables = 0

const all = async (sql, options = {}) => [
  ...(await on.run(on.db.query(sql, [], { values: true, integers: 'mixed', ...options }))),
]

/** Loads a file into a new table, or into one with the given columns. */
async function load(file, { into, integers = 'mixed', ...options } = {}) {
  const table = `t${tables++}`
  if (into) await on.run(on.db.execute(`create table ${table} (${into.replace('SELF', table)})`))
  const source = typeof file === 'string' ? Buffer.from(file) : file
  const result = await on.run(loadCsv(on.db, source, { table, ...options }))
  return { ...result, values: await all(`select * from ${table} order by rowid`, { integers }) }
}

const column = async (cells, options) =>
  (await load(`id;v\n${cells.map((cell, i) => `${i};${cell}\n`).join('')}`, options)).values.map(
    ([, value]) => value,
  )

const CLEAN = 'name,zip,amount,born\nMüller,01067,1234.5,1980-01-25\n"a, ""b""",10115,-7,\n'
const ROWS = [
  ['Müller', '01067', 1234.5, '1980-01-25'],
  ['a, "b"', '10115', -7, null],
]
const GERMAN = 'name;zip;amount;born\nMüller;01067;1.234,50;25.01.1980\n"a, ""b""";10115;-7,00;\n'

describe.each([undefined, 'name text, zip text, amount real, born date'])('into %s', (into) => {
  test.each(
    Object.entries({
      'a clean file': CLEAN,
      'German Excel': `\ufeff${GERMAN.replaceAll('\n', '\r\n')}`,
      'American Excel':
        'name,zip,amount,born\nMüller,01067,"$1,234.50",1/25/1980\n"a, ""b""",10115,($7.00),N/A',
      'tabs in UTF-16': Buffer.from(`\ufeff${GERMAN.replaceAll(';', '\t')}`, 'utf16le'),
      'big-endian UTF-16': Buffer.from(`\ufeff${CLEAN}`, 'utf16le').swap16(),
      gzip: gzipSync(CLEAN),
      'a declared separator': `sep=|\n${GERMAN.replaceAll(';', '|')}`,
      'carriage returns': CLEAN.replaceAll('\n', '\r'),
      'mixed line endings': CLEAN.replace('\n', '\r\n'),
      'a title': `Customers, north\n\n${CLEAN}`,
      'a title in a sheet': `Customers;;;\nExported;05.01.2027;;\n;;;\n${GERMAN}`,
      'empty rows': `\n${CLEAN.replace('\n', '\n\n,,,\n')}\n \n`,
      'an empty last column': CLEAN.replaceAll('\n', ',\n'),
      'another header': CLEAN.replace('name,zip,amount', ' Name,ZIP ,AMOUNT'),
      'spaces after commas':
        'name, zip, amount, born\nMüller, 01067, 1234.5, 25 Jan 1980\n"a, ""b""", 10115, -7, \n',
      'quotes everywhere':
        '"name","zip","amount","born"\n"Müller","01067","1234.5","January 25, 1980"\n"a, ""b""","10115","-7",""\n',
    }),
  )('%s gives the same rows', async (_, file) => {
    const { values, columns } = await load(file, { into })
    expect(values).toEqual(ROWS)
    expect(columns.map(({ name, type }) => `${name} ${type}`.toLowerCase()).join(', ')).toBe(
      'name text, zip text, amount real, born date',
    )
  })
})

test.each([
  [['01067', '10115']],
  [['+4930123', '4930124']],
  [['+49', '+1']],
  [['12345678901234567890', '1']],
  [['0.12345678901234567891', '1.5']],
  [['192.168.100.200', '10.0.0.1']],
  [['2E10', '1E5']],
  [['12E3', '4711']],
  [['2E3', '4711']],
  [['12E-3', '2.5']],
  [['1.2.3', '2.0.11']],
  [['+1.2025550100', '+44.2079460000']],
  [['12', '12a', '14']],
  [["x'61646d696e'"]],
  [['12%', '5%']],
  [['$5', '€6']],
  [['31/02/2027']],
  [['NA', 'null', ' a ']],
])('%j stay text', async (cells) => {
  expect(await column(cells)).toEqual(cells)
})

test.each([
  [['9223372036854775807', '-1'], {}, [9223372036854775807n, -1]],
  [['9007199254740993', '0.5'], {}, [9007199254740993n, 0.5]],
  [['1.234', '2,5'], {}, [1234, 2.5]],
  [['1.234', '2.5'], {}, [1.234, 2.5]],
  [['12.50', '3.125', '7', '7.00'], {}, [12.5, 3.125, 7, 7]],
  [[' $1,200.00 ', ' $(45.10)', ' $-   ', '- $5.00'], {}, [1200, -45.1, 0, -5]],
  [['R$ 1.234,56', '-R$ 7,00'], {}, [1234.56, -7]],
  [['12.50 EUR', '3 EUR'], {}, [12.5, 3]],
  [['007', '+8'], { types: { v: 'integer' } }, [7, 8]],
  [['1', '-', '?'], { null: ['-', '?'] }, [1, null, null]],
  [
    ['2024.1.5', '25.01.2027'],
    { into: 'id, v text', dateOrder: 'dmy' },
    ['2024.1.5', '25.01.2027'],
  ],
  [['2024.1.5'], { dateOrder: 'ymd' }, ['2024-01-05']],
  [['2027年1月5日'], {}, ['2027-01-05']],
  [['t', 'f'], { into: 'id, v integer' }, [1, 0]],
  [['\\x00ff'], { into: 'id, v blob' }, [new Uint8Array([0, 255])]],
  [['1.234.567.890.123.456.789,01'], {}, ['1234567890123456789.01']],
  [['1.234,5', '7'], { types: { v: 'decimal(20,2)' } }, ['1234.50', '7.00']],
  [['9:30 PM'], { types: { v: 'time' } }, ['21:30:00']],
  [
    ['2027-01-31 12:00:00.5+01', 'infinity'],
    { into: 'id, v text constraint "type timestamptz(3)"' },
    ['2027-01-31T11:00:00.500Z', 'infinity'],
  ],
  [['02.01.1970'], { into: 'id, v integer constraint "type date epoch-s"' }, [86_400]],
  [['1.5E+10', '1E+3', '1e-05', '1.0E10', '2e3', '4'], {}, [1.5e10, 1e3, 1e-5, 1e10, 2e3, 4]],
  [['1.10', '1.1'], { decimal: 'point' }, [1.1, 1.1]],
  [['151.2090', '151.2093'], {}, [151.209, 151.2093]],
  [['12E3'], { into: 'id, v real' }, [12_000]],
  [['1.234'], { decimal: 'comma' }, [1234]],
  [['1.234'], { text: ['V'] }, ['1.234']],
  [["1'234.5", '1 234', '−2', '3-', '1,23,456.7'], {}, [1234.5, 1234, -2, -3, 123456.7]],
  [['１２．５', '３'], {}, [12.5, 3]],
  [['1', '-'], { null: '-' }, [1, null]],
  [['05/01/2027', '25/01/2027'], {}, ['2027-01-05', '2027-01-25']],
  [['05/01/2027 12:30 AM'], { dateOrder: 'mdy' }, ['2027-05-01 00:30:00']],
  [['5-Jan-27', '01.12.69'], { dateOrder: 'dmy' }, ['2027-01-05', '1969-12-01']],
  [['2027/1/5 9:05:01+0100'], {}, ['2027-01-05 09:05:01+01:00']],
  [['2027-01-05T09:05:01.123456Z'], {}, ['2027-01-05T09:05:01.123456Z']],
  [['TRUE', 'false'], { into: 'id, v boolean' }, [1, 0]],
  [['t', 'f', '', 'true', '0'], { into: 'id, v boolean' }, [1, 0, null, 1, 0]],
  [['t', 'f'], {}, ['t', 'f']],
  [['1.234', ''], { into: 'id, v text not null' }, ['1.234', '']],
])('%j with %j are converted', async (cells, options, expected) => {
  expect(await column(cells, options)).toEqual(expected)
})

test.each([
  ['a;b\nx;1\ny;1.234', {}, /^line 3 .*"1.234".*--decimal/],
  ['a,b\nx,"1,234"', {}, /^line 2 .*--decimal/],
  ['a;b\nx;1,5\ny;2.5', {}, /^line 3 .*line 2.*--text b/],
  ['a;b\nx;1,5\ny;1.234', { decimal: 'point' }, /^line 2 .*contradicts --decimal/],
  ['a,b\n"x\ny",05/05/2027\nz,05/01/2027', {}, /^line 4 .*--date-order/],
  ['a,b\nx,25/01/27', {}, /^line 2 .*two digits.*--date-order/],
  [Buffer.from('a,b\nx,y\n\x80,z', 'latin1'), {}, /^line 3 .*--encoding/],
  [Buffer.from('a,b\nx,y', 'utf16le'), {}, /UTF-16 without a byte order mark/],
  ['1,Ada\n2,Bob', {}, /^line 1 .*--columns/],
  ['a,b;c\nd,e;f', {}, /^line 1 .*--separator/],
  ['name\nSmith,John\nDoe,Jane', {}, /^line 1 .*--header-line/],
  ['a,b\nx,y\nx,y,z', {}, /^line 3 .*found 3/],
  ['a,b\nx,y\n2 rows', {}, /^line 3 .*--short-rows/],
  ['a,b\nx,y\nx,"y\nz,z', {}, /^line 3 .*never closed/],
  ['a,b\nx,y\nx,"y"z\n', {}, /^line 3 .*followed by more text/],
  ['a b,a_b\nx,y', { into: 'ab' }, /^line 1 .*two fields/],
  ['a,b\nx,1\na,b', {}, /^line 3 .*repeated/],
  ["a,b\nx,'=1+1", {}, /^line 2 .*--apostrophes/],
  ['a,b\nx,1\ny,2\nTotal,3', {}, /^line 4 .*--skip-line 4/],
  ['a,b\n,kg\nx,1\ny,2', {}, /^line 2 .*--skip-line 2/],
  ['Report,Q1\nitem,qty\nx,1\ny,2', {}, /^line 2 .*--header-line 2/],
  ['a,b\nx,70\ny,50\nz,30\nAlles,150\nAs of May,', {}, /^line 5 .*5 --skip-line 6.*--keep-line 5/],
  ['a,b\n2026,x\n2027,y\n2028,z\nSource: us,', {}, /^line 5 .*--skip-line 5/],
  ['a\n3.9\n3.10', {}, /^line 3 .*last zero.*--text a.*--type a=real/],
  ['a,b\nx,$350.000\ny,$990', {}, /^line 2 .*--decimal comma to read 350000/],
  ['a,b\nx,"4,12"\ny,7', {}, /^line 2 .*a list/],
  ['a;b\nx;1.250\ny;2.500\n', {}, /^line 2 .*--decimal/],
  ['a;b\n1,5;1.250', {}, /^line 2 .*pass --decimal comma/],
  ['a;b\nx;1,50\ny;-\nz;2,70\nw;#DIV/0!', {}, /^line 3 .*lines 3, 5.*--null - --null '#DIV/],
  ['a;b\nx;+1,50\ny;-2,00', {}, /^line 2 .*plus sign/],
  ['a;b\nx;(415)\ny;212', {}, /^line 2 .*--text b/],
  ['a;b\nx;555 123 456', {}, /^line 2 .*--text b/],
  ['a;b\nx;PHP 7.4', {}, /^line 2 .*--text b/],
  ['a,b\nx,2024.1.5', { dateOrder: 'dmy' }, /^line 2 .*--text b.*--type b=date/],
  ['Members,,\nAnn,Bob,Cy\nDi,Ed,Flo', {}, /^line 1 .*--header-line 1/],
  ['a\tb\tc\n1\t"\t6\n2\t"\t7\n', {}, /^line 2 .*--quotes none/],
  ['a,b\r\n"007",1\r\n', {}, /^line 2 .*--exact.*--no-exact/],
  [`a,b\n1,2\n${','.repeat(20_000)}`, {}, /^line 3 .*over 16384 fields/],
  ['a\n0.12345678901234567891', { into: 'a real' }, /^line 2 .*lose digits/],
  ['a\n1.005', { types: { a: 'decimal(12,2)' } }, /^line 2 .*lose digits/],
  ['a\n2027-01-05 10:00', { types: { a: 'date' } }, /^line 2 .*lose its time/],
  ['a\n1', { types: { a: 'text); drop table x; --' } }, /type of column "a" must be/],
  ['a\n1', { into: 'a', mustCreate: true }, /already exists/],
  ['Betrag\n1,5\n2,75', {}, /^line 2 .*one number or several/],
  ['a\n12E3', { into: 'a integer' }, /^line 2 .*another value/],
  ['a\nt\nmaybe', { into: 'a boolean' }, /^line 3 .*not a number/],
  ['a\nT\nT', { into: 'a integer' }, /^line 2 .*not a number/],
  ['a\n46047', { into: 'a date' }, /^line 2 .*day number/],
  ['', {}, /no header/],
  [gzipSync(CLEAN).subarray(0, -9), {}, /incomplete gzip/],
  ['a,c\nx,y', { into: 'a, b' }, /^line 1 .*no column "c"/],
  ['a\n1\n01067', { into: 'a integer' }, /^line 3 .*another value/],
  ['a\n01067', { into: 'a uuid', text: ['a'] }, /^line 2 .*another value/],
  ['a\n1\nabc', { into: 'a integer' }, /^line 3 .*not a number/],
  ['a\n1\n1.234', { into: 'a integer' }, /^line 3 .*whole number/],
])('%j with %j is refused', async (file, options, message) => {
  await expect(load(file, options)).rejects.toThrow(message)
})

test('tabs before numbers with decimal commas separate fields', async () => {
  expect((await load('a\tb\n1\t234,5')).values).toEqual([[1, 234.5]])
})

test('options settle what the file does not', async () => {
  const ansi = Buffer.from('5 \x80 \x93net\x94,1\nb', 'latin1')
  const options = { encoding: 'windows-1252', columns: ['a', 'b'], shortRows: true }
  expect((await load(ansi, options)).values).toEqual([
    ['5 € “net”', 1],
    ['b', null],
  ])
})

test.each([
  ['a,b\n3.141,x', {}, [[3.141, 'x']]],
  ['a,b\n"-1.00"\t,x', {}, [[-1, 'x']]],
  [
    'id,a\n1,x\n2,y\n3,z',
    {},
    [
      [1, 'x'],
      [2, 'y'],
      [3, 'z'],
    ],
  ],
  [
    'a,b\nx,1\ny,2\nz,3',
    { keepLines: [4] },
    [
      ['x', 1],
      ['y', 2],
      ['z', 3],
    ],
  ],
  [
    'a\tb\n1\t"Blue" Monday\n2\t"x"',
    {},
    [
      [1, '"Blue" Monday'],
      [2, '"x"'],
    ],
  ],
])('%j with %j loads at once', async (file, options, expected) => {
  expect((await load(file, options)).values).toEqual(expected)
})

test('repeated names get a suffix, and grouped whole numbers are integers', async () => {
  const { columns } = await load('a,A,a_2,a\nx,"1,200",y,z', { decimal: 'point' })
  expect(columns.map(({ name, type }) => `${name} ${type}`)).toEqual([
    'a TEXT',
    'A_3 INTEGER',
    'a_2 TEXT',
    'a_4 TEXT',
  ])
})

test('one refusal has every question, and a dry run shows what the first answers give', async () => {
  const file = Buffer.from('Tag;Betrag\n05.01.27;-1.200\n06.01.27;-9\nEnde\nOhne Gewähr\n')
  const { questions } = await load(file).catch((error) => error)
  expect(questions.map(({ answers }) => answers[0].options)).toEqual([
    { skipLines: [4, 5] },
    { dateOrder: 'dmy' },
    { decimal: 'comma' },
  ])
  expect(await on.run(loadCsv(on.db, file, { table: 'dry', dryRun: true }))).toMatchObject({
    questions,
    rows: 2,
    columns: [
      { type: 'DATE', samples: [{ text: '05.01.27', stored: "'2027-01-05'" }, {}] },
      { type: 'INTEGER', samples: [{ text: '-1.200', stored: '-1200' }, {}] },
    ],
  })
  expect(await all("select 1 from sqlite_schema where name = 'dry'")).toEqual([])
})

test('a last zero is noticed after any number of other decimals', async () => {
  const lines = Array.from({ length: 60_000 }, (_, i) => `${i}.1\n`)
  await expect(load(`a\n${lines.join('')}1.10\n`)).rejects.toThrow(/^line 60002 /)
})

test.each([
  ['Betrag\r\n1,5\r\n2,75\r\n', {}, [1.5, 2.75]],
  ['Betrag\n1.234,5\n2\n3', {}, [1234.5, 2, 3]],
  ['1,5\n2,75', { columns: ['a'] }, [1.5, 2.75]],
])('%j is one column with decimal commas', async (file, options, expected) => {
  expect((await load(file, { decimal: 'comma', ...options })).values.flat()).toEqual(expected)
})

test.each([
  ['5.5', [90210, 5.5]],
  ['02134', ['90210', '02134']],
])('the error for %s in an INTEGER column has the statement that helps', async (cell, expected) => {
  const { table } = await load('zip\n90210')
  const append = () => on.run(loadCsv(on.db, Buffer.from(`zip\n${cell}`), { table }))
  const { message } = await append().catch((error) => error)
  await on.run(
    migrate(on.db, [{ name: '1', sql: /ALTER TABLE[^,]+/.exec(message)[0] }], { baseline: 'none' }),
  )
  await append()
  expect((await all(`select zip from ${table}`)).flat()).toEqual(expected)
})

test('rows and columns can be skipped', async () => {
  const options = { into: 'b integer', skipLines: [2, 4], skipColumns: ['A'] }
  expect((await load('a,b\n,kg\nx,1\nTotal,1', options)).values).toEqual([[1]])
})

test('a row may refer to a later row, and generated columns are skipped', async () => {
  const into = 'id integer primary key, boss_id references SELF, twice as (2 * id)'
  expect((await load('Twice,Boss ID,id\n0,2,1\n0,,2', { into })).values).toEqual([
    [1, 2, 2],
    [2, null, 4],
  ])
})

test('a violation in a late chunk names its line, and no row stays', async () => {
  await on.run(on.db.execute('create table big (id integer primary key, pad)'))
  const lines = Array.from({ length: 4000 }, (_, i) => `${i === 3900 ? 7 : i},${'x'.repeat(100)}\n`)
  const loading = loadCsv(on.db, Readable.from([`id,pad\n${lines.join('')}`]), { table: 'big' })
  await expect(on.run(loading)).rejects.toMatchObject({
    code: 'CONSTRAINT_PRIMARYKEY',
    message: expect.stringMatching(/^line 3902 /),
  })
  expect(await all('select count(*) from big')).toEqual([[0]])
})

test.each([
  ['7', '8', 7],
  ['7', '01067', '7'],
  ['7', '1 000,5', 7],
  ['1.234', '1,5', 1234],
  ['05.01.2027', '01.25.2027', '2027-05-01'],
])('many rows of %j and a last one of %j give %j', async (early, late, expected) => {
  const file = Buffer.from(`a;b\n${`${early};filler\n`.repeat(20_000)}${late};filler\n`)
  expect(await on.run(loadCsv(on.db, file, { table: 't' }))).toMatchObject({ rows: 20_001 })
  expect(await all('select a, count(*) from t where rowid <= 20000 group by a')).toEqual([
    [expected, 20_000],
  ])
})

const TRICKY = `7|01067|1.234|1,5|1,234.50|05/01/2027|2027-01-05|Jan 5, 2027|1e5|NULL|N/A|true|x'00'|=1+1|'=1+1|'=a,b|a;'=b|-5 °C|+4930123| a |a\r\nb|"|\ufeffa|a\0b|\x1a|`
const text = fc.oneof(fc.constantFrom(...TRICKY.split('|'), 'a|b'), fc.string({ unit: 'binary' }))
const VALUES = [
  text,
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(2, 1.234)).map((it) => it + 0),
  fc.uint8Array(),
]

function write(rows, format) {
  const writer = new CsvWriter({ format, integers: 'bigint' })
  return [rows[0].map((_, i) => `c${i}`), ...rows].map((row) => writer.line(row)).join('')
}

const plain = (rows) =>
  rows.map((row) => row.map((it) => (it instanceof Uint8Array ? [...it] : it === 0 ? 0 : it)))

const tableOf = (values) =>
  fc
    .array(fc.constantFrom(...values), { minLength: 1, maxLength: 3 })
    .chain((types) => fc.array(fc.tuple(...types.map((it) => fc.option(it))), { minLength: 1 }))
const RUNS = { seed: SEED, numRuns: scaled(30, { nightly: 2000 }) }

test('exact output of any values round-trips with `exact`', async () => {
  const property = fc.property(tableOf([...VALUES, fc.oneof(...VALUES)]), async (rows) => {
    const { values } = await load(write(rows, 'exact'), { exact: true, integers: 'bigint' })
    expect(plain(values)).toEqual(plain(rows))
  })
  await fc.assert(property, RUNS)
})

test('exact output is recognized by its quotes', async () => {
  const property = fc.property(tableOf([...VALUES, fc.oneof(...VALUES)]), async (some) => {
    const rows = [...some, some[0].map(() => '007'), some[0].map(() => null)]
    await expect(load(write(rows, 'exact'))).rejects.toThrow(/pass --exact /)
  })
  await fc.assert(property, RUNS)
})

test.each(['no-formulas', 'spreadsheet'])('%s output loses its apostrophes', async (format) => {
  const rows = ['=1+1', '-5 °C', '+4930123', 'a;=b', '01067', "'a'", '', null].map((it) => [1n, it])
  await expect(load(write(rows, format))).rejects.toThrow(/^line 2 .*--apostrophes remove/)
  const options = { apostrophes: 'remove', integers: 'bigint' }
  expect((await load(write(rows, format), options)).values).toEqual(rows)
})

test('rows, quotes and lines do not depend on where the bytes are cut', async () => {
  const cuts = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 })
  const encoding = fc.constantFrom('utf8', 'utf16le')
  const property = fc.property(tableOf([text]), cuts, encoding, async (rows, sizes, name) => {
    const bytes = Buffer.from(`\ufeff${' '.repeat(20)}\n${write(rows, 'exact')}`, name)
    const chunks = []
    for (let at = 0; at < bytes.length;)
      chunks.push(bytes.subarray(at, (at += sizes[chunks.length % sizes.length])))
    const reader = new RowReader({
      separator: ',',
      newline: '\n',
      firstLine: 3,
      isPadded: false,
      hasQuotes: true,
    })
    const read = []
    for await (const part of decodeText(chunks, 'file')) read.push(...[...reader.push(part)].flat())
    read.push(...[...reader.end()].flat())
    const cells = read.map((row) => row.cells.map((it, i) => (it || row.quoted?.[i] ? it : null)))
    expect(cells).toEqual(rows)
    let line = 3
    for (const [i, row] of rows.entries()) {
      expect(read[i].line).toBe(line)
      line += row.join().split('\n').length
    }
  })
  await fc.assert(property, { ...RUNS, numRuns: 300 })
})

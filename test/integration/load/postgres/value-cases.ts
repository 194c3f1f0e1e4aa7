import { loadFromPostgres } from 'quorumlite/load'
import { afterEach, expect, test, vi } from 'vitest'
import { Snapshot } from '../../../../packages/extensions/load/src/postgres/source/snapshot.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import type { Servers } from './servers.ts'

const pick = (...choices: string[]): string =>
  `(array[${choices.join(', ')}])[1 + floor(random() * ${choices.length})]`
const digits = (count: number): string =>
  `left(translate(md5(random()::text) || md5(random()::text), 'abcdef', '123456'), ${count})`
const SIGN = pick("''", "'-'")
const TEXT = `repeat(${pick("'é'", `'"'`, "'\\'", "e'\\n\\t'", "'😀'", "'NULL'", "'{,}'", "' '", "''''")}, (random() * 3)::int) || left(md5(random()::text), (random() * 30)::int - 2)`
const INT8 = "('x' || md5(random()::text))::bit(64)::int8"
const INSTANT =
  "timestamptz '0001-01-02' + random() * interval '9990 years' + random() * interval '1 s'"
const FLOAT = (exponent: number): string =>
  `(random() - 0.5) * 10 ^ ((random() - 0.5) * 2 * ${exponent})`

/** An expression for a random value of each type. */
const RANDOM: Record<string, string> = {
  bool: 'random() < 0.5',
  int2: `${INT8} % 32768`,
  int4: `${INT8} % 2147483648`,
  int8: INT8,
  float4: FLOAT(30),
  float8: FLOAT(290),
  'numeric(15,4)': `${SIGN} || ${digits(11)} || '.' || ${digits(4)}`,
  'numeric(15,15)': `${SIGN} || '0.' || ${digits(15)}`,
  'numeric(18)': `${SIGN} || ${digits(18)}`,
  'numeric(40,20)': `${SIGN} || ${digits(20)} || '.' || ${digits(20)}`,
  'numeric(5,-2)': digits(6),
  numeric: `${SIGN} || ${digits(30)} || 'e' || (random() * 80 - 60)::int`,
  money: `${SIGN} || ${digits(16)} || '.' || ${digits(2)}`,
  text: TEXT,
  'varchar(50)': TEXT,
  'char(60)': TEXT,
  citext: TEXT,
  bytea: `substr(decode(repeat(md5(random()::text), 9), 'hex'), 1, (random() * 100)::int)`,
  uuid: 'md5(random()::text)',
  date: INSTANT,
  timestamp: INSTANT,
  timestamptz: INSTANT,
  'timestamptz(3)': INSTANT,
  'timestamp(0)': INSTANT,
  time: INSTANT,
  timetz: `(${INSTANT})::time || '+05:30'`,
  interval: "(random() - 0.5) * interval '100 years' + (random() - 0.5) * interval '99 hours'",
  json: `json_build_object(${TEXT}, ${INT8}, 'n', 1.10)`,
  jsonb: `jsonb_build_array(${TEXT}, ${digits(40)}::numeric, null)`,
  mood: pick("'sad'", "'it''s ok'"),
  'mood[]': `array[${pick("'sad'", "'it''s ok'")}]`,
  'text[]': `array[[${TEXT}, null], [${TEXT}, '']]`,
  'int8[]': `array[${INT8}, null]`,
  'float8[]': `array[${FLOAT(290)}, 'NaN', '-Infinity']`,
  'bool[]': 'array[random() < 0.5, null]',
  'numeric[]': `array[${digits(30)}]`,
  'timestamptz[]': `array[${INSTANT}]`,
  'bytea[]': "array[decode(md5(random()::text), 'hex')]",
  'char(3)[]': "array['a']",
  inet: `'10.0.0.' || (random() * 255)::int || ${pick("''", "'/8'")}`,
  'varbit(64)': `(${INT8})::bit(64)`,
  int8range: `int8range(null, ${INT8})`,
  pair: `row(${pick('1', 'null')}, ${TEXT})`,
  point: 'point(random(), random())',
  tsvector: "to_tsvector('simple', md5(random()::text))",
  xml: "'<a>' || random() || '</a>'",
  price: `${digits(5)} || '.5'`,
}

export function valueCases(servers: Servers): void {
  afterEach(() => void vi.restoreAllMocks())

  test('random values of every type return to PostgreSQL unchanged', async () => {
    const types = Object.keys(RANDOM)
    const count = scaled(200, { nightly: 5_000 })
    const { name, db, rows } = await servers.load(`
      create extension citext;
      create type mood as enum ('sad', 'it''s ok');
      create type pair as (a int, b text);
      create domain price as numeric(8,2);
      select setseed(${(SEED % 1e6) / 1e6});
      create table t as select id, ${types.map((type) => `case when random() < 0.9 then (${RANDOM[type]})::${type} end::${type} as "${type}"`).join()}
        from generate_series(1, ${count}) id;
      alter table t add primary key (id);`)
    const toJson = (type: string, value: unknown): string => {
      if (value === null) return 'null'
      if (/\[\]$|^json/.test(type)) return value as string
      return JSON.stringify(
        value instanceof Uint8Array
          ? `\\x${Buffer.from(value).toString('hex')}`
          : String(value as string),
      )
    }
    const stored = await db.query('select * from t', [], { integers: 'bigint' })
    const records = stored.map(
      (row) =>
        `{${Object.entries(row)
          .map(([type, value]) => `"${type}":${toJson(type, value)}`)
          .join()}}`,
    )
    const differing = servers.postgres.psql(
      name,
      `create table back as select * from json_populate_recordset(null::t, $json$[${records.join()}]$json$);
       select count(*) from back;
       ${types.map((it) => `select '${it}', t."${it}", back."${it}" from t join back using (id) where concat(t."${it}") <> concat(back."${it}") or num_nulls(t."${it}", back."${it}") = 1 limit 1;`).join('\n')}`,
    )
    expect(differing).toBe(String(count))

    for (const type of types.filter((it) =>
      /^(int\d|float\d|numeric|money|uuid|date|time(stamp(tz)?)?|bytea|price)($|\()/.test(it),
    )) {
      const sorted = `select id from t where "${type}" is not null order by "${type}", id`
      expect((await rows(sorted)).join('\n'), type).toBe(servers.postgres.psql(name, sorted))
    }
  })

  test('extreme values are stored as documented, whatever the settings of the database', async () => {
    const cases: [type: string, value: string, stored: unknown][] = [
      ['int8', '-9223372036854775808', -(2n ** 63n)],
      ['float8', 'NaN', 'NaN'],
      ['float8', '-0', -0],
      ['float8', '-Infinity', -Infinity],
      ['float8', '5e-324', 5e-324],
      ['float8', '0.30000000000000004', 0.1 + 0.2],
      ['float4', '0.1', 0.1],
      ['float4', '7.038531e-26', Math.fround(7.038530691851209e-26)],
      ['numeric(12,2)', '-1234.50', -1234.5],
      ['numeric(12,2)', 'NaN', 'NaN'],
      ['numeric', '-Infinity', '-Infinity'],
      ['numeric', '1.10', '1.10'],
      ['timestamptz', '2027-01-31 12:00:00.000001+01', '2027-01-31T11:00:00.000001Z'],
      ['timestamptz(3)', '2027-01-31 12:00+00', '2027-01-31T12:00:00.000Z'],
      ['timestamptz', 'infinity', 'infinity'],
      ['timestamp', '-infinity', '-infinity'],
      ['timestamp', '0044-03-15 12:00 BC', '-000043-03-15T12:00:00.000000'],
      ['timestamp', '294276-12-31 23:59:59.999999', '+294276-12-31T23:59:59.999999'],
      ['date', '0001-02-29 BC', '0000-02-29'],
      ['date', '5874897-12-31', '+5874897-12-31'],
      ['date', 'infinity', 'infinity'],
      ['time', '24:00', '24:00:00'],
      ['interval', '1 mon -2 days 00:00:00.000001', 'P1M-2DT0.000001S'],
      ['jsonb', 'null', 'null'],
      ['json', '{"a": 1,  "a": 9007199254740993}', '{"a": 1,  "a": 9007199254740993}'],
      ['jsonb[]', '{"null",NULL,"[1]"}', '["null",null,"[1]"]'],
      ['int[]', '[0:1]={1,2}', '[0:1]={1,2}'],
      ['int[]', '{}', '[]'],
      ['char(3)', 'a', 'a  '],
      ['text', '', ''],
      ['bytea', '\\x', new Uint8Array()],
      ['pair', '(,)', '(,)'],
      ['box[]', '{(1,1),(0,0);(2,2),(0,0)}', '{(1,1),(0,0);(2,2),(0,0)}'],
    ]
    const settings =
      "datestyle='SQL, DMY';intervalstyle=sql_standard;extra_float_digits=-5;timezone='Asia/Kolkata';bytea_output=escape;search_path=nowhere;client_encoding=latin1;quote_all_identifiers=on;standard_conforming_strings=off;statement_timeout=50"
    const { rows } = await servers.load(`
      create type pair as (a int, b text);
      create table t as select ${cases.map(([type, value], i) => `'${value}'::${type} as c${i}`).join()};
      ${settings
        .split(';')
        .map((it) => `alter database :DBNAME set ${it};`)
        .join('\n')}`)
    expect((await rows('select * from t'))[0]).toEqual(cases.map(([, , stored]) => stored))
  })

  test('text in another server encoding is converted and verified', async () => {
    const script =
      "create table t (a text primary key, b text[], c numeric(4,2)); insert into t values ('5 €', '{é}', 1.5)"
    const { rows } = await servers.load(
      script,
      {},
      "encoding win1252 locale 'C' template template0",
    )
    expect(await rows('select * from t')).toEqual([['5 €', '["é"]', 1.5]])
  })

  test('a cast that changes values is refused unless it is allowed', async () => {
    const { name, url } = servers.create(`
      create table t (exact timestamptz, fine timestamptz default now(), day date, wait interval, long numeric, whole numeric);
      insert into t values ('1969-12-31 23:59:59.999+00', '1969-12-31 23:59:59.9995+00', '1970-01-02', '1 day 0.5 s', 0.1, 3),
        (null, 'infinity', null, '-1 year 1 mon', 0.12345678901234567890, 2.5)`)
    const casts = {
      timestamptz: 'epoch-ms',
      date: 'epoch-s',
      interval: 'milliseconds',
      numeric: 'real',
      't.whole': 'integer',
    } as const
    const refused = await loadFromPostgres(servers.client, name, url, { casts }).catch(
      (error) => error,
    )
    expect(refused.code).toBe('LOSSY_IMPORT')
    expect(refused.message.match(/t\.\w+/g)).toEqual(['t.fine', 't.wait', 't.long', 't.whole'])
    await loadFromPostgres(servers.client, name, url, { casts, allowLossyCasts: true })
    const db = servers.client.database(name)
    expect((await db.query('select * from t')).map((row) => Object.values(row))).toEqual([
      [-1, -1, 86_400, 86_400_500, 0.1, 3],
      [null, 8.64e15, null, -330 * 86_400_000, 0.12345678901234568, 3],
    ])
    const { rows } = await db.execute(
      'insert into t default values returning cast(fine as integer) - unixepoch() * 1000 as ms',
    )
    expect(rows[0]!['ms']).toBeOneOf(Array.from({ length: 1000 }, (_, ms) => ms))
    for (const wrong of [{ 't.day': 'real' }, { 't.missing': 'text' }, { date: 'unix' }])
      await expect(
        loadFromPostgres(servers.client, 'other', url, { casts: wrong as never }),
      ).rejects.toMatchObject({ option: 'casts' })
  })

  test('verification fails if the conversion is corrupted', async () => {
    const { name, url } = servers.create(`
      create table t (id int primary key, at timestamptz, amount numeric(8,2), doc jsonb, n int8, tags text[], data bytea, f float8);
      insert into t values (1, '2027-01-01 00:00:00.123456', 1.25, 'null', 9007199254740993, '{a,NULL}', 'a', 0.1),
        (2, null, 2, '{}', 2, '{}', '', 1)`)
    const corruptions: [from: string | RegExp, to: string, message: string][] = [
      ['SS.US', 'SS.MS"000"', 't.at'],
      ['"amount"::float8', '"amount"::float8 + 0.01', 't.amount'],
      ['"doc"::text', `nullif("doc"::text, 'null')`, 't.doc'],
      ['"n"::int8', '"n"::float8::int8', 't.n'],
      ['"id"::int8', '3 - "id"::int8', 't.at'],
      ['"tags"::text[]', `array_replace("tags", NULL, 'NULL')`, 't.tags'],
      ['"data"', `"data" || '\\x00'`, 't.data'],
      ['"f"::float8', '"f"::float4::float8', 't.f'],
      [/$/, ' LIMIT 1', 'has 2 rows, but 1'],
    ]
    // oxlint-disable-next-line typescript/unbound-method
    const { copy } = Snapshot.prototype
    for (const [from, to, message] of corruptions) {
      vi.spyOn(Snapshot.prototype, 'copy').mockImplementation(function (
        this: Snapshot,
        select,
        reader,
      ) {
        return copy.call(this, select.replace(from, to), reader)
      })
      await expect(loadFromPostgres(servers.client, name, url), to).rejects.toMatchObject({
        code: 'VERIFICATION_FAILED',
        message: expect.stringContaining(message),
      })
    }
    expect((await servers.client.databases()).map((it) => it.name)).not.toContain(name)
  })

  test('large values are copied, and one over the limit is named', async () => {
    const { rows } = await servers.load(
      "create table t as select repeat('é', n) as a from unnest('{1,3000000,70000,0}'::int[]) n",
    )
    expect(await rows('select length(a) from t')).toEqual([[1], [3e6], [70_000], [0]])
    await expect(
      servers.load("create table t as select repeat('x', 67108865) as a"),
    ).rejects.toThrow(/t\.a has a value of at least 64/)
  })
}

// Statements that index SQLite's deterministic functions and conversions over random arguments, for
// record-release.mjs. If a later release computes another result, `PRAGMA integrity_check` fails.

import { Chance } from '../sqllogictest/generate/random.ts'

const text = (value) => `'${value.replaceAll("'", "''")}'`
const each = (names, call) => names.split(' ').map(call)

const NUMBERS =
  `0 1 -1 2 3 -3 10 16 255 -0.0 0.0 0.5 -0.5 -0.4 -0.001 2.5 7.5 0.75 95.0 850.0 33250.0
  0.49999999999999994 4503599627370495.5 1e15 1e100 5e-324 9e999 -9e999 9007199254740993 -2000000000
  9223372036854775807 -9223372036854775807 -9223372036854775808.0 -9223372036854775000 null`.split(
    /\s+/,
  )
const TEXTS = [
  '',
  ' ',
  '8',
  '8abc',
  ' 1.50 ',
  '-0.0',
  '-0',
  '1e3',
  '1e',
  '0x10',
  '.5',
  'Inf',
  '-inf',
]
TEXTS.push('+INF', 'Infinity', 'NaN', '1e99999', '1e18446744073709551617', '1e-4294967297', 'aAb')
TEXTS.push('-9223372036854775808.0', 'Straße 12', 'a long line of plain text', '%a_', '*a?')
const BLOBS = ["x''", "x'00'", "x'313233'", "x'496e66'", 'zeroblob(0)', 'zeroblob(3)']

const DAYS =
  `2024-02-29 2023-02-29 2023-02-31 2024-01-31 2024-12-31 2025-04-31 2025-06-15 0000-01-01
  -0001-12-31 -0004-02-28 -0100-03-01 -4713-11-24 9999-12-31 9999-12-01`.split(/\s+/)
const TIMES = ['', '', ' 12:30', ' 24:00:00', 'T23:59:59.999', ' 00:00:01.5+02:00', ' 10:00Z']
const MODIFIERS =
  `start of month|start of year|start of day|end of month|end of year|end of day|floor|
ceiling|subsec|weekday 0|weekday 3|weekday -2|+1 month|-13 months|+1 year|+0 days|1.5 days|-25 hours|
+24:00|-24:00|+24:30:00|+01:30|+01:30Z|+01:00+02:00|+01:30 |+0001-01-01|-0000-01-00 24:00|+9000 years|
-9000 years|+0000-01-00 01:00|unixepoch|julianday|auto`.split(/\|\n?/)

const JSON_ATOMS =
  String.raw`1 -0 1.50 1e400 null true "a" "\u00e9" 'b' .5 5. +1 0x1F -0x0 -0x10 Infinity
  NaN 0x7fffffffffffffff 0xffffffffffffffff -0x8000000000000000 0x1ffffffffffffffff 9223372036854775808
  -9223372036854775808 -9223372036854775809 123456789012345678901234567890 01`.split(/\s+/)
JSON_ATOMS.push('"a\\\n"', '"a\\\r\nb"')
const JSON_LABELS = ['"a"', '"a"', 'b', '"a]"', '"a b"', 'null', 'true', 'Infinity', 'NaN']
const PATHS = ['$', '$.a', '$.b', '$[0]', '$[1]', '$[#]', '$[#-1]', '$.a[0]', '$.a]', '$."a b"']
/** Elements of JSONB that SQLite itself does not write: a type, and its payload. */
const JSONB_NUMBERS = [
  '3 007',
  '3 -01',
  '3 12',
  '4 0x1',
  '4 12',
  '5 e1',
  '5 -e1',
  '6 01.5',
  '6 0.5',
  '6 e5',
]

function argumentsOf(chance) {
  const pick = (items) => chance.pick(items)
  const number = () =>
    pick([
      () => pick(NUMBERS),
      () => pick(NUMBERS),
      () => `${chance.integer(-9999, 9999)}5e${chance.integer(-8, 4)}`,
      () => `${chance.integer(1, 1e9)}.${chance.integer(1, 1e9)}e${chance.integer(-320, 300)}`,
    ])()
  const any = () => pick([number, number, () => text(pick(TEXTS)), () => pick(BLOBS)])()
  const json = (depth) =>
    pick([
      () => pick(JSON_ATOMS),
      () => (depth ? `[${json(depth - 1)},${json(depth - 1)}]` : pick(JSON_ATOMS)),
      () => (depth ? `{${pick(JSON_LABELS)}:${json(depth - 1)}}` : pick(JSON_ATOMS)),
    ])()
  const jsonb = () => {
    const [type, payload] = pick(JSONB_NUMBERS).split(' ')
    return `x'${payload.length}${type}${Buffer.from(payload).toString('hex')}'`
  }
  const document = () => text(json(2) + pick(['', '', '', '', ' x']))
  const modifier = () => text(pick(MODIFIERS))
  const format = () =>
    `'%${pick(['', '#', '#0', '0', '-', '+', '!', ','])}${pick(['', 9])}${pick(['', '.0', '.2', '.3', '.16'])}${chance.character('dxXoefgsq')}'`
  const polygon = () => {
    const [x, y, size] = [0, 0, 0].map(() => chance.integer(1, 40) / 10)
    return `'[[${x},${y}],[${x + size},${y + 0.1}],[${x},${y + size}],[${x},${y}]]'`
  }
  return {
    values: () => [any(), any(), any()],
    dates: () => [
      pick([text(pick(DAYS) + pick(TIMES)), text(pick(DAYS)), pick(["'12:00+02:00'", number()])]),
      modifier(),
      modifier(),
    ],
    formats: () => [format(), number(), 'null'],
    json: () => [pick([document, document, document, jsonb])(), text(pick(PATHS)), any()],
    polygons: () => [polygon(), polygon(), 'null'],
  }
}

/** The expressions over the columns `a`, `b` and `c`, by the kind of their values. */
const EXPRESSIONS = {
  values: [
    ...each(
      'abs ceil floor trunc sign sqrt exp ln log sin hex lower upper length unicode trim',
      (f) => `${f}(a)`,
    ),
    ...each(
      'round log pow mod substr instr like glob concat nullif min max unhex',
      (f) => `${f}(a, b)`,
    ),
    ...each('substr replace concat_ws iif', (f) => `${f}(a, b, c)`),
    ...each('integer real numeric text blob', (type) => `cast(a as ${type})`),
    ...each('+ - * / % || & << < = is', (operator) => `a ${operator} b`),
    'round(a)',
    'json_quote(a)',
    // These reveal the sign of a zero.
    ...each('abs(a) round(a) round(a,2)', (zero) => `atan2(${zero}, -1)`),
  ],
  dates: [
    'datetime(a)',
    'date(a, b)',
    ...each('date time datetime julianday unixepoch', (f) => `${f}(a, b, c)`),
    "datetime(a, '+1 month', b, 'floor')",
    "strftime('%F %Y %G %g %j %U %V %W %u %f %s %J', a, b)",
    "timediff(a, '2024-03-31')",
  ],
  formats: ['format(a, b)'],
  json: [
    ...each(
      'json jsonb json_pretty json_type json_array_length json_error_position',
      (f) => `${f}(a)`,
    ),
    ...each('1 2 4 8', (flags) => `json_valid(a, ${flags})`),
    ...each('json_extract json_remove', (f) => `${f}(a, b)`),
    ...each(
      'json_set jsonb_set json_insert json_replace json_array_insert',
      (f) => `${f}(a, b, c)`,
    ),
    'a -> b',
    "hex(a ->> '$')",
    "a ->> '$'",
    'json_patch(\'{"a":1}\', a)',
    'json_array(case when 1 then json(a) end, cast(json(a) as text))',
  ],
  polygons: [
    ...each('geopoly_json geopoly_area geopoly_svg geopoly_bbox geopoly_ccw', (f) => `${f}(a)`),
    ...each('geopoly_overlap geopoly_within', (f) => `${f}(a, b)`),
    ...each('geopoly_overlap geopoly_within', (f) => `${f}(a, a)`),
  ],
}

const TYPES = ['integer', 'real', 'numeric', 'text', 'blob']
const DEFAULTS = ['1.50', '-1.50', '1e2', '-0.0', '007', "'1.50'", '9223372036854775808', 'true']
DEFAULTS.push(
  "(cast('1.50' as text))",
  '(cast(1.50 as blob))',
  "(cast('12abc' as integer))",
  '(-(1.0))',
)

/** Yields lists of statements. An INSERT fails if the expression rejects its arguments. */
export function* indexedExpressions(rowsPerExpression) {
  const chance = new Chance('indexed-expressions')
  const generators = argumentsOf(chance)
  let tables = 0
  function table(columns, expression, row, count) {
    const name = `t${tables++}`
    return [
      `create table ${name} (${columns})`,
      // quote() also distinguishes values that compare as equal, such as 1 and 1.0.
      `create index "${name}: ${expression.replaceAll('"', '')}" on ${name} (quote(${expression}))`,
      ...Array.from({ length: count }, () => `insert into ${name} values (${row().join(', ')})`),
    ]
  }
  for (const [kind, expressions] of Object.entries(EXPRESSIONS)) {
    const count = rowsPerExpression * (kind === 'formats' ? 10 : kind === 'dates' ? 3 : 1)
    for (const expression of expressions)
      yield table('a, b, c', expression, generators[kind], count)
  }
  for (const type of TYPES) {
    const columns = `a, b ${type}, c, g ${type} as (a), s ${type} as (a) stored, r as (b)`
    const expression = "quote(b) || quote(g) || quote(s) || quote(r) || ifnull(atan2(g, -1), '')"
    yield table(columns, expression, generators.values, rowsPerExpression)
    // A row that is older than its column has no value for it, so SQLite converts the default.
    const name = `added_${type}`
    yield [
      `create table ${name} (id)`,
      `insert into ${name} values (1)`,
      ...DEFAULTS.flatMap((value, i) => [
        `alter table ${name} add column c${i} ${type} default ${value}`,
        `create index "${name}: ${value}" on ${name} (c${i}, quote(c${i}))`,
      ]),
    ]
  }
}

// The functions of PostgreSQL that have an equivalent in SQLite.

import { decimal, fixed } from '../storage/numbers.ts'
import { isNumber } from '../storage/storage.ts'
import { asText, atClock, comparable } from './casts.ts'
import { changeCase, collationOf } from './collation.ts'
import { textOf } from './constants.ts'
import { bare, inOrder, type Scope, storageOf, type Term, unsupported } from './term.ts'

/** Only the functions that take arguments read the first one. */
type Arguments = readonly [Term, ...Term[]]

/** Returns false for arguments that it cannot translate. */
type Translation = (args: Arguments, scope: Scope) => Term | false | Promise<Term | false>

const typed = (scope: Scope, type: string, sql: string): Term => ({
  sql,
  storage: storageOf(scope, type),
})

/** A function whose arguments are all strings. */
function ofTexts(type: string, write: (args: string[], scope: Scope) => string): Translation {
  return async (args, scope) =>
    args.every(({ storage }) => /^(text|citext|padded)$/.test(storage.format)) &&
    typed(scope, type, write(await inOrder(args, (it) => asText(it, scope)), scope))
}

const renamed = (name: string, type = 'text'): Translation =>
  ofTexts(type, (args) => `${name}(${args.map(bare).join(', ')})`)

const length: Translation = (args, scope) =>
  args[0].storage.format === 'bytes'
    ? typed(scope, 'int4', `length(${bare(args[0].sql)})`)
    : renamed('length', 'int4')(args, scope)

/** Negative positions and lengths mean something else in SQLite. */
function slice(write: (text: string, numbers: string[]) => string): Translation {
  return async ([text, ...numbers], scope) =>
    text.storage.declared === 'TEXT' &&
    numbers.every(({ sql }) => /^[1-9]\d*$/.test(sql)) &&
    typed(
      scope,
      'text',
      write(
        bare(await asText(text, scope)),
        numbers.map(({ sql }) => sql),
      ),
    )
}

const substring = slice((text, numbers) => `substr(${text}, ${numbers.join(', ')})`)
const now: Translation = (_, scope) => atClock("'now'", storageOf(scope, 'timestamptz'), scope)
const uuid4: Translation = (_, scope) => typed(scope, 'uuid', 'uuid4()')

const countOf =
  (test: string): Translation =>
  (args, scope) =>
    typed(scope, 'int4', `(${args.map(({ sql }) => `(${sql} ${test})`).join(' + ')})`)

const jsonType: Translation = ([json], scope) =>
  json.storage.format === 'json' &&
  typed(
    scope,
    'text',
    `CASE json_type(${json.sql}) WHEN 'text' THEN 'string' WHEN 'integer' THEN 'number' WHEN 'real' THEN 'number' WHEN 'true' THEN 'boolean' WHEN 'false' THEN 'boolean' ELSE json_type(${json.sql}) END`,
  )

const jsonLength: Translation = ([json], scope) =>
  json.storage.format === 'json' && typed(scope, 'int4', `json_array_length(${json.sql})`)

const isArray = ({ storage }: Term): boolean => storage.format.startsWith('array of')

const epoch: Translation = ([field, time], scope) =>
  field.sql.toLowerCase() === "'epoch'" &&
  time!.clock !== undefined &&
  typed(scope, 'float8', `unixepoch(${time!.clock}, 'subsec')`)

const FUNCTIONS: Readonly<Record<string, Translation>> = {
  lower: ofTexts('text', ([text], scope) => changeCase('lower', text!, collationOf(scope))),
  upper: ofTexts('text', ([text], scope) => changeCase('upper', text!, collationOf(scope))),
  length,
  char_length: length,
  character_length: length,
  octet_length: ([{ sql, storage }], scope) =>
    /^(text|bytes)$/.test(storage.format) && typed(scope, 'int4', `octet_length(${bare(sql)})`),
  btrim: renamed('trim'),
  ltrim: renamed('ltrim'),
  rtrim: renamed('rtrim'),
  replace: renamed('replace'),
  strpos: renamed('instr', 'int4'),
  position: renamed('instr', 'int4'),
  starts_with: ofTexts('bool', ([text, start]) => `(instr(${text}, ${start}) = 1)`),
  substr: substring,
  substring,
  left: slice((text, [count]) => `substr(${text}, 1, ${count})`),
  right: slice((text, [count]) => `substr(${text}, -${count})`),
  concat: async (args, scope) =>
    typed(scope, 'text', `concat(${(await inOrder(args, (it) => asText(it, scope))).join(', ')})`),
  abs: ([{ sql, storage }]) =>
    isNumber(storage) && {
      sql:
        storage.format === 'decimal' && !storage.isTyped
          ? `ltrim(${sql}, '-')`
          : `abs(${bare(sql)})`,
      storage,
    },
  round: ([{ sql, storage }, digits], scope) => {
    const scale = Number(digits?.sql ?? 0)
    if (!isNumber(storage) || !(scale >= 0)) return false
    if (storage.isTyped && storage.format !== 'integer')
      return { sql: `round(${bare(sql)}, ${scale})`, storage: { ...storage, scale } }
    if (storage.format !== 'fixed' && scope.usage !== 'view') return false
    // A REAL such as 1.005 is slightly less than that number, so its digits are rounded as an integer.
    const extra = storage.format === 'fixed' ? storage.scale! - scale : undefined
    const rounded =
      extra === undefined
        ? `round(${bare(sql)}, ${scale})`
        : extra <= 0
          ? sql
          : `(round(round(${sql} * 1e${storage.scale}) / 1e${extra}) / 1e${scale})`
    return { sql: rounded, storage: fixed(scope.catalog.types.builtIn('numeric'), scale) }
  },
  num_nulls: countOf('IS NULL'),
  num_nonnulls: countOf('IS NOT NULL'),
  json_typeof: jsonType,
  jsonb_typeof: jsonType,
  json_array_length: jsonLength,
  jsonb_array_length: jsonLength,
  cardinality: ([array], scope) => {
    if (!isArray(array)) return false
    scope.warn('cardinality() counts only the first dimension of an array.')
    return typed(scope, 'int4', `json_array_length(${array.sql})`)
  },
  array_length: ([array, dimension], scope) =>
    isArray(array) &&
    dimension!.sql === '1' &&
    typed(scope, 'int4', `nullif(json_array_length(${array.sql}), 0)`),
  now,
  transaction_timestamp: now,
  statement_timestamp: now,
  clock_timestamp: now,
  timezone: ([zone, time], scope) => {
    if (time?.clock === undefined || !/^(etc\/)?(utc|gmt)$/i.test(textOf(zone, 'a time zone')))
      return false
    const type = time.storage.type.name === 'timestamptz' ? 'timestamp' : 'timestamptz'
    return atClock(time.clock, storageOf(scope, type), scope)
  },
  extract: epoch,
  date_part: epoch,
  gen_random_uuid: uuid4,
  uuidv4: uuid4,
  uuidv7: (args, scope) => args.length === 0 && typed(scope, 'uuid', 'uuid7()'),
  random: (args, scope) =>
    args.length === 0 &&
    typed(scope, 'float8', '((random() & 9007199254740991) / 9007199254740992.0)'),
}

/** The extensions uuid-ossp and pgcrypto can be installed in any schema. */
const EXTENSION_FUNCTIONS: Readonly<Record<string, Translation>> = {
  uuid_generate_v4: uuid4,
  gen_random_uuid: uuid4,
  gen_random_bytes: ([count], scope) => typed(scope, 'bytea', `randomblob(${count.sql})`),
}

export async function applyFunction(
  names: readonly string[],
  args: readonly Term[],
  scope: Scope,
): Promise<Term> {
  const [name = '', schema = 'pg_catalog'] = names.toReversed()
  const known = schema === 'pg_catalog' ? FUNCTIONS : EXTENSION_FUNCTIONS
  const result = Object.hasOwn(known, name) && (await known[name]!(args as Arguments, scope))
  return result || unsupported(`the function ${name}()`)
}

/** Returns undefined if the name is not that of an aggregate function. */
export async function applyAggregate(
  name: string,
  args: readonly Term[],
  { isDistinct, order, suffix }: { isDistinct: boolean; order: string; suffix: string },
  scope: Scope,
): Promise<Term | undefined> {
  const [value] = args
  const call = (as: string, argument: string): string =>
    `${as}(${isDistinct ? 'DISTINCT ' : ''}${argument}${order})${suffix}`
  if (/^(row_number|rank|dense_rank)$/.test(name) && !value)
    return typed(scope, 'int8', call(name, ''))
  if (name === 'count') {
    const counted = value && (isDistinct ? comparable(value, 'equality', scope) : value.sql)
    return typed(scope, 'int8', call(name, counted ?? '*'))
  }
  if (!value) return undefined
  const { sql, storage } = value
  if (name === 'bool_and' || name === 'bool_or')
    return { sql: call(name === 'bool_or' ? 'max' : 'min', sql), storage }
  if (name === 'string_agg' && !isDistinct)
    return typed(
      scope,
      'text',
      call(name, (await inOrder(args, (it) => asText(it, scope))).join(', ')),
    )
  if ((name === 'min' || name === 'max') && !storage.type.labels && storage.format !== 'citext')
    return { sql: call(name, comparable(value, 'order', scope)), storage }
  if (!isNumber(storage) || (name !== 'sum' && name !== 'avg')) return undefined
  if (storage.isTyped) {
    const quotient = { ...decimal(scope.catalog.types.builtIn('numeric')), isTyped: true }
    return { sql: call(name, sql), storage: name === 'sum' ? storage : quotient }
  }
  if (name === 'sum' && storage.format === 'fixed')
    return { sql: `round(${call(name, sql)}, ${storage.scale})`, storage }
  if (name === 'avg' || storage.format !== 'integer') return typed(scope, 'float8', call(name, sql))
  // The sum of bigints is a numeric, which matters for a division.
  const isNumeric = storage.type.name !== 'int2' && storage.type.name !== 'int4'
  const type = scope.catalog.types.builtIn(isNumeric ? 'numeric' : 'int8')
  return { sql: call(name, sql), storage: { ...storage, type } }
}

// The requests of Hrana 2 and 3 in JSON: docs/HRANA_3_SPEC.md in github.com/tursodatabase/libsql.
// Unknown fields are ignored, as that specification demands.

import { real, type SqlParameter } from '@quorumlite/wire'
import * as v from 'valibot'
import { list } from '../json/validate.ts'
import type { Condition } from '../sql/step-runner.ts'

type Optional<T> = T | null | undefined

export interface SqlReference {
  readonly sql?: Optional<string>
  readonly sql_id?: Optional<number>
}

export interface Stmt extends SqlReference {
  readonly args?: Optional<readonly SqlParameter[]>
  readonly named_args?: Optional<readonly { readonly name: string; readonly value: SqlParameter }[]>
  readonly want_rows?: Optional<boolean>
}

export interface Batch {
  readonly steps: readonly { readonly condition?: Optional<Condition>; readonly stmt: Stmt }[]
}

export type StreamRequest =
  | { readonly type: 'execute'; readonly stmt: Stmt }
  | { readonly type: 'batch'; readonly batch: Batch }
  | ({ readonly type: 'sequence' | 'describe' } & SqlReference)
  | { readonly type: 'store_sql'; readonly sql_id: number; readonly sql: string }
  | { readonly type: 'close_sql'; readonly sql_id: number }
  | { readonly type: 'close' | 'get_autocommit' }

/** Conditions may be nested this deeply. The limit keeps recursion from exhausting the stack. */
const CONDITION_DEPTH_MAX = 16
const INT64 = /^-?\d{1,19}$/
/** Matches base64 with or without padding. */
const BASE64 = /^[A-Za-z\d+/]*={0,2}$/

const int32 = v.pipe(v.number(), v.integer(), v.minValue(-(2 ** 31)), v.maxValue(2 ** 31 - 1))

const value = v.pipe(
  v.variant('type', [
    v.object({ type: v.literal('text'), value: v.string() }),
    v.object({
      type: v.literal('integer'),
      value: v.pipe(
        v.string(),
        v.check(
          (text) =>
            INT64.test(text) &&
            (text.length < 19 || BigInt.asIntN(64, BigInt(text)) === BigInt(text)),
          'an integer is a text of digits, within 64 bits',
        ),
      ),
    }),
    v.object({ type: v.literal('float'), value: v.number() }),
    v.object({ type: v.literal('null') }),
    v.object({
      type: v.literal('blob'),
      base64: v.pipe(
        v.string(),
        v.check((text) => BASE64.test(text) && text.length % 4 !== 1, 'this is not base64'),
      ),
    }),
  ]),
  v.transform((given): SqlParameter => {
    if (given.type === 'text') return given.value
    if (given.type === 'integer') return BigInt(given.value)
    if (given.type === 'float') return real(given.value)
    return given.type === 'blob' ? Buffer.from(given.base64, 'base64') : null
  }),
)

const sqlReference = { sql: v.nullish(v.string()), sql_id: v.nullish(int32) }

const stmt = v.object({
  ...sqlReference,
  args: v.nullish(list(value)),
  named_args: v.nullish(list(v.object({ name: v.string(), value }))),
  want_rows: v.nullish(v.boolean()),
})

function conditionOf(depth: number): v.GenericSchema<unknown, Condition> {
  if (depth === 0) return v.never('the conditions are nested too deeply')
  const inner = conditionOf(depth - 1)
  return v.variant('type', [
    v.object({ type: v.picklist(['ok', 'error']), step: v.pipe(int32, v.minValue(0)) }),
    v.object({ type: v.literal('not'), cond: inner }),
    v.object({ type: v.picklist(['and', 'or']), conds: list(inner) }),
    v.object({ type: v.literal('is_autocommit') }),
  ])
}

const batch = v.object({
  steps: list(v.object({ condition: v.nullish(conditionOf(CONDITION_DEPTH_MAX)), stmt })),
})

const baton = v.nullish(v.string())

export const PIPELINE_BODY: v.GenericSchema<
  unknown,
  { readonly baton?: Optional<string>; readonly requests: readonly StreamRequest[] }
> = v.object({
  baton,
  requests: list(
    v.variant('type', [
      v.object({ type: v.literal('execute'), stmt }),
      v.object({ type: v.picklist(['close', 'get_autocommit']) }),
      v.object({ type: v.literal('batch'), batch }),
      v.object({ type: v.picklist(['sequence', 'describe']), ...sqlReference }),
      v.object({ type: v.literal('store_sql'), sql_id: int32, sql: v.string() }),
      v.object({ type: v.literal('close_sql'), sql_id: int32 }),
    ]),
  ),
})

export const CURSOR_BODY: v.GenericSchema<
  unknown,
  { readonly baton?: Optional<string>; readonly batch: Batch }
> = v.object({ baton, batch })

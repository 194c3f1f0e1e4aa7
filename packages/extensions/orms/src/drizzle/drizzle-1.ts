// The parts of Drizzle 1.0 that 0.45 lacks. This package is compiled with 0.45, so their types are
// declared here. They are looked up at run time, because an import of a missing name would fail.

import { type IntegerMode, QuorumliteError } from '@quorumlite/wire'
import * as orm from 'drizzle-orm'
import * as core from 'drizzle-orm/sqlite-core'

export type RowMode = 'arrays' | 'objects' | 'raw'
export type Mapper = (rows: unknown[]) => unknown
type Execute = (params: unknown[]) => Promise<unknown>
type Convert = (value: unknown) => unknown

export interface PreparedQuery1 {
  readonly executeMethod: core.SQLiteExecuteMethod
  readonly mode: RowMode
  readonly mapper: Mapper | undefined
  getQuery(): orm.Query
}

interface Drizzle1 {
  readonly SQLiteAsyncDatabase: typeof core.BaseSQLiteDatabase
  readonly SQLiteAsyncSession: typeof core.SQLiteSession
  readonly SQLiteAsyncTransaction: typeof core.SQLiteTransaction
  readonly SQLiteAsyncPreparedQuery: new (
    resultKind: 'async',
    method: core.SQLiteExecuteMethod,
    executors: Record<'all' | 'get' | 'run', Execute>,
    query: orm.Query,
    mapper: Mapper | undefined,
    mode: RowMode,
    logger: orm.Logger,
    paramsInErrors: boolean | undefined,
  ) => PreparedQuery1
  readonly SQLiteDialect: new (config: object) => core.SQLiteAsyncDialect
  readonly refineSqliteCodecs: (codecs: object) => object
  readonly jitCompatCheck: (isWanted: boolean | undefined) => boolean
  readonly castToText: Convert
  readonly booleanFromInteger: Convert
  readonly dateFromStoredSeconds: Convert
  readonly dateFromStoredMilliseconds: Convert
  readonly jsonFromBlob: Convert
  readonly bigintFromBlob: Convert
}

/** The exports of the installed version. Names of the other version are undefined. */
export const installed: typeof orm & typeof core = { ...orm, ...core }

/** Undefined with Drizzle 0.45. */
export const drizzle1: Drizzle1 | undefined =
  'SQLiteAsyncDatabase' in installed ? (installed as unknown as Drizzle1) : undefined

/** Converts values as Drizzle does for better-sqlite3, but never rounds an integer. */
export function createDialect1(
  drizzle: Drizzle1,
  { jit, codecs }: { readonly jit: boolean | undefined; readonly codecs: object | undefined },
  integers: IntegerMode = 'number',
): core.SQLiteAsyncDialect {
  const toInteger = (text: string): number | bigint => {
    const number = Number(text)
    if (Number.isSafeInteger(number) || !/^-?\d+$/.test(text)) return number
    if (integers !== 'number') return BigInt(text)
    const message = `a related row contains ${text}, which is outside JavaScript's safe integer range`
    throw new QuorumliteError('INTEGER_OUT_OF_RANGE', message)
  }
  const own = drizzle.refineSqliteCodecs({
    integer: { castInJson: drizzle.castToText, normalizeInJson: toInteger },
    'integer:boolean': { normalize: drizzle.booleanFromInteger },
    'integer:timestamp': { normalize: drizzle.dateFromStoredSeconds },
    'integer:timestamp_ms': { normalize: drizzle.dateFromStoredMilliseconds },
    real: { normalize: Number },
    'text:json': { normalize: JSON.parse },
    'blob:json': { normalize: drizzle.jsonFromBlob },
    'blob:bigint': { normalize: drizzle.bigintFromBlob },
    numeric: { normalize: String },
    'numeric:number': { normalize: Number },
    'numeric:bigint': { normalize: BigInt },
  })
  return new drizzle.SQLiteDialect({
    codecs: codecs ?? own,
    useJitMappers: drizzle.jitCompatCheck(jit),
  })
}

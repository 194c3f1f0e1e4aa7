// A connection of wa-sqlite, in its synchronous or its asynchronous build.
//
// It calls the functions of the module, not those of wa-sqlite's `Factory`, which cut text at a NUL,
// bind an empty blob as NULL and a large integer as REAL, and share pointers between connections.

import { CONSTRAINT_CODES, findParameterNumbers, orderByNumbers } from '@quorumlite/wire/browser'
import type { SqlValue } from '../api/mutations.ts'
import type { BoundValue, SqliteConnection, StatementResult } from '../api/storage.ts'
import { SyncError, type SyncErrorCode } from '../api/sync-error.ts'
import { addFunctions, type FunctionModule } from './added-functions.ts'
import { firstKeyword } from './sql-text.ts'

type Call = (...args: number[]) => number
/** A function that may reach the VFS. It returns a promise in the asynchronous build. */
type FileCall = (...args: (number | string)[]) => number | Promise<number>

/** What the default export of `wa-sqlite/dist/wa-sqlite.mjs` or `wa-sqlite-async.mjs` resolves with. */
export interface WaSqliteModule extends FunctionModule, Record<`_sqlite3_${Exported}`, Call> {
  readonly HEAPU8: Uint8Array
  cwrap(name: string, result: 'number', args: string[], options: { async: true }): FileCall
  getValue(pointer: number, type: '*'): number
}

type Exported =
  | `bind_${'blob' | 'double' | 'int' | 'int64' | 'null' | 'text' | 'parameter_count'}`
  | `column_${'blob' | 'bytes' | 'count' | 'double' | 'int64' | 'name' | 'type'}`
  | 'changes'
  | 'errmsg'
  | 'free'
  | 'get_autocommit'
  | 'malloc'

interface Statement {
  readonly pointer: number
  isReadOnly?: boolean
}

const [OK, ROW, DONE] = [0, 100, 101]
const [INTEGER, FLOAT, TEXT, BLOB] = [1, 2, 3, 4]
/** SQLITE_OPEN_READWRITE, SQLITE_OPEN_CREATE and SQLITE_OPEN_EXRESCODE. */
const OPEN_FLAGS = 0x2 | 0x4 | 0x2000000
/** Makes SQLite copy a bound value. */
const TRANSIENT = -1
const STATEMENTS_MAX = 128

/** By extended or primary result code: https://sqlite.org/rescode.html */
const ERROR_CODES: Readonly<Record<number, SyncErrorCode>> = {
  7: 'STORAGE_FAILED',
  10: 'STORAGE_FAILED',
  11: 'STORAGE_FAILED',
  13: 'STORAGE_FAILED',
  14: 'STORAGE_FAILED',
  26: 'STORAGE_FAILED',
  19: 'CONSTRAINT',
  ...CONSTRAINT_CODES,
}

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Opens or creates the file `name` of a VFS that is registered with `module`. The name has at most
 * 56 bytes. An error calls the file `path`.
 *
 * @throws SyncError STORAGE_FAILED
 */
export async function connectWaSqlite(
  module: WaSqliteModule,
  name: string,
  vfsName: string,
  path: string = name,
): Promise<SqliteConnection> {
  const out = module._sqlite3_malloc(8)
  const types = ['string', 'number', 'number', 'string']
  const open = module.cwrap('sqlite3_open_v2', 'number', types, { async: true })
  let code = await open(name, out, OPEN_FLAGS, vfsName)
  const db = module.getValue(out, '*')
  if (code === OK) code = addFunctions(module, db)
  const connection = new WaSqliteConnection(module, db, out)
  if (code !== OK) {
    await connection.close()
    throw new SyncError('STORAGE_FAILED', `could not open ${path}: SQLite error ${code}`)
  }
  return connection
}

class WaSqliteConnection implements SqliteConnection {
  readonly #module: WaSqliteModule
  readonly #db: number
  /** Room for the two pointers that `sqlite3_prepare_v2` returns. */
  readonly #out: number
  readonly #calls: Record<'prepare' | 'exec' | 'step' | 'reset' | 'finalize' | 'close', FileCall>
  /** The least recently used statement comes first. */
  readonly #statements = new Map<string, Statement>()
  /** Text and blobs pass through this buffer on their way into SQLite. */
  #buffer = { pointer: 0, bytes: 0 }

  constructor(module: WaSqliteModule, db: number, out: number) {
    this.#module = module
    this.#db = db
    this.#out = out
    const wrap = (name: string, args = 1): FileCall =>
      module.cwrap(`sqlite3_${name}`, 'number', Array<string>(args).fill('number'), { async: true })
    this.#calls = {
      prepare: wrap('prepare_v2', 5),
      exec: wrap('exec', 5),
      step: wrap('step'),
      reset: wrap('reset'),
      finalize: wrap('finalize'),
      close: wrap('close'),
    }
  }

  get inTransaction(): boolean {
    return this.#module._sqlite3_get_autocommit(this.#db) === 0
  }

  async run(
    sql: string,
    params: readonly BoundValue[] = [],
    readOnly = false,
  ): Promise<StatementResult> {
    const module = this.#module
    const keyword = firstKeyword(sql)
    const isSelect = keyword === 'select' || keyword === 'values'
    // SQLite carries out some pragmas while it prepares them.
    if (readOnly && !isSelect && keyword !== 'with') throw notReadOnly()
    const statement = await this.#prepare(sql)
    const { pointer } = statement
    if (keyword === 'with') statement.isReadOnly ??= await this.#onlyReads(sql, params)
    const isReadOnly = statement.isReadOnly ?? isSelect
    if (readOnly && !isReadOnly) throw notReadOnly()
    const numbers = params.length > 0 ? findParameterNumbers(sql, invalidParameters) : undefined
    this.#bind(pointer, numbers ? orderByNumbers(numbers, params, invalidParameters) : params)
    const rows: SqlValue[][] = []
    let code: number
    while ((code = await this.#calls.step(pointer)) === ROW) rows.push(this.#readRow(pointer))
    const error = code === DONE ? undefined : this.#error(code)
    await this.#calls.reset(pointer)
    if (error) throw error
    const columns = Array.from(rows[0] ?? [], (_, i) =>
      module.UTF8ToString(module._sqlite3_column_name(pointer, i)),
    )
    return { columns, rows, changes: isReadOnly ? 0 : module._sqlite3_changes(this.#db) }
  }

  async runMany(sql: string, rows: Iterable<readonly BoundValue[]>): Promise<number> {
    const { pointer } = await this.#prepare(sql)
    const { step, reset } = this.#calls
    let changes = 0
    for (const row of rows) {
      this.#bind(pointer, row)
      const code = await step(pointer)
      const error = code === DONE ? undefined : this.#error(code)
      await reset(pointer)
      if (error) throw error
      changes += this.#module._sqlite3_changes(this.#db)
    }
    return changes
  }

  async runScript(sql: string): Promise<void> {
    this.#putText(sql)
    const code = await this.#calls.exec(this.#db, this.#buffer.pointer, 0, 0, 0)
    if (code !== OK) throw this.#error(code)
  }

  async close(): Promise<void> {
    for (const { pointer } of this.#statements.values()) await this.#calls.finalize(pointer)
    this.#statements.clear()
    await this.#calls.close(this.#db)
    this.#module._sqlite3_free(this.#buffer.pointer)
    this.#module._sqlite3_free(this.#out)
  }

  async #prepare(sql: string): Promise<Statement> {
    const statement = this.#statements.get(sql) ?? (await this.#compile(sql))
    this.#statements.delete(sql)
    this.#statements.set(sql, statement)
    for (const [text, { pointer }] of this.#statements) {
      if (this.#statements.size <= STATEMENTS_MAX) break
      this.#statements.delete(text)
      await this.#calls.finalize(pointer)
    }
    return statement
  }

  async #compile(sql: string): Promise<Statement> {
    const module = this.#module
    const out = this.#out
    this.#putText(sql)
    const code = await this.#calls.prepare(this.#db, this.#buffer.pointer, -1, out, out + 4)
    if (code !== OK) throw this.#error(code)
    const pointer = module.getValue(out, '*')
    const rest = module.UTF8ToString(module.getValue(out + 4, '*'))
    if (pointer !== 0 && firstKeyword(rest) === '') return { pointer }
    await this.#calls.finalize(pointer)
    throw new SyncError('STATEMENT_REFUSED', 'the SQL text must contain exactly one statement')
  }

  /** Does what `sqlite3_stmt_readonly` does, which wa-sqlite does not export. */
  async #onlyReads(sql: string, params: readonly BoundValue[]): Promise<boolean> {
    const { rows } = await this.run(`explain ${sql}`, params)
    return !rows.some(([, opcode, , writes]) => opcode === 'Transaction' && writes !== 0)
  }

  #bind(statement: number, values: readonly BoundValue[]): void {
    const count = this.#module._sqlite3_bind_parameter_count(statement)
    if (values.length !== count)
      throw invalidParameters(
        `wrong number of SQL parameters: expected ${count}, got ${values.length}`,
      )
    for (let i = 0; i < count; i++) {
      const code = this.#bindValue(statement, i + 1, values[i]!)
      if (code !== OK) throw this.#error(code)
    }
  }

  #bindValue(statement: number, index: number, value: BoundValue): number {
    const module = this.#module
    if (typeof value === 'string') {
      const bytes = this.#putText(value)
      return module._sqlite3_bind_text(statement, index, this.#buffer.pointer, bytes, TRANSIENT)
    }
    if (typeof value === 'number') {
      if (value === (value | 0)) return module._sqlite3_bind_int(statement, index, value)
      if (!Number.isSafeInteger(value)) return module._sqlite3_bind_double(statement, index, value)
      return module._sqlite3_bind_int64(statement, index, value | 0, Math.floor(value / 2 ** 32))
    }
    if (typeof value === 'bigint') {
      const low = Number(BigInt.asIntN(32, value))
      return module._sqlite3_bind_int64(statement, index, low, Number(value >> 32n))
    }
    if (value === null) return module._sqlite3_bind_null(statement, index)
    if ('real' in value) return module._sqlite3_bind_double(statement, index, value.real)
    const bytes = 'text' in value ? value.text : value
    const pointer = this.#reserve(bytes.length + 1)
    module.HEAPU8.set(bytes, pointer)
    const bind = 'text' in value ? module._sqlite3_bind_text : module._sqlite3_bind_blob
    return bind(statement, index, pointer, bytes.length, TRANSIENT)
  }

  #readRow(statement: number): SqlValue[] {
    const module = this.#module
    const row: SqlValue[] = []
    for (let i = 0, count = module._sqlite3_column_count(statement); i < count; i++) {
      const type = module._sqlite3_column_type(statement, i)
      if (type === INTEGER) {
        const low = module._sqlite3_column_int64(statement, i) >>> 0
        const high = module.getTempRet0()
        const value = high * 2 ** 32 + low
        row.push(Number.isSafeInteger(value) ? value : (BigInt(high) << 32n) + BigInt(low))
      } else if (type === TEXT || type === BLOB) {
        const start = module._sqlite3_column_blob(statement, i)
        const end = start + module._sqlite3_column_bytes(statement, i)
        const bytes = module.HEAPU8.subarray(start, end)
        row.push(type === TEXT ? decoder.decode(bytes) : bytes.slice())
      } else row.push(type === FLOAT ? module._sqlite3_column_double(statement, i) : null)
    }
    return row
  }

  /**
   * Writes text and a NUL to the buffer, and returns the length of the text in bytes. A lone surrogate
   * becomes U+FFFD, as on the server. The module's `stringToUTF8` would join it with the next character.
   */
  #putText(text: string): number {
    const bytesMax = text.length * 3 + 1
    const pointer = this.#reserve(bytesMax)
    const bytes = this.#module.HEAPU8.subarray(pointer, pointer + bytesMax)
    const { written } = encoder.encodeInto(text, bytes)
    bytes[written] = 0
    return written
  }

  #reserve(bytes: number): number {
    if (bytes > this.#buffer.bytes) {
      const pointer = this.#module._sqlite3_malloc(bytes)
      if (pointer === 0) throw new SyncError('STORAGE_FAILED', 'out of memory')
      this.#module._sqlite3_free(this.#buffer.pointer)
      this.#buffer = { pointer, bytes }
    }
    return this.#buffer.pointer
  }

  #error(code: number): SyncError {
    const message = this.#module.UTF8ToString(this.#module._sqlite3_errmsg(this.#db))
    return new SyncError(ERROR_CODES[code] ?? ERROR_CODES[code & 0xff] ?? 'SQL_ERROR', message)
  }
}

function invalidParameters(message: string): SyncError {
  return new SyncError('SQL_ERROR', message)
}

function notReadOnly(): SyncError {
  return new SyncError(
    'STATEMENT_REFUSED',
    'a query must be a SELECT: use a mutation to write data',
  )
}

// Applies the changesets of `ChangesetWriter` with SQL, for a build of SQLite that lacks the session
// extension, such as better-sqlite3.

import { quoteName, type SqlValue, toBuffer } from '@quorumlite/wire'
import { InvalidText, toLosslessText } from '../invalid-text.ts'
import { OPERATION, TABLE, TYPE } from './changeset-writer.ts'

interface PreparedStatement {
  run(values: readonly SqlValue[]): { readonly changes: number }
  all(values: readonly SqlValue[]): unknown[]
}

interface Connection {
  prepare(sql: string): PreparedStatement
}

/** One value for each column. It is undefined for a column that an update leaves out. */
type Values = readonly (SqlValue | undefined)[]

const COLUMNS_SQL = "select name from temp.pragma_table_info(?, 'main') order by cid"

export class ChangesetApplier {
  readonly #connection: Connection
  readonly #bytes: Buffer
  #at = 0
  #table = ''
  #columns: readonly string[] = []
  #keyFlags: Uint8Array = new Uint8Array(0)
  /** The statements for the current table, by operation and by the shape of their values. */
  readonly #statements = new Map<string, PreparedStatement>()

  constructor(connection: Connection, changeset: Uint8Array) {
    this.#connection = connection
    this.#bytes = toBuffer(changeset)
  }

  /** Returns false if a row to update or delete is missing. The caller then rolls back. */
  apply(): boolean {
    while (this.#at < this.#bytes.length) {
      const operation = this.#bytes[this.#at++]!
      if (operation === TABLE) this.#readTable()
      else if (!this.#applyRow(operation)) return false
    }
    return true
  }

  #readTable(): void {
    this.#keyFlags = this.#take(this.#varint())
    const name = this.#take(this.#bytes.indexOf(0, this.#at) - this.#at).toString()
    this.#at++
    const rows = this.#connection.prepare(COLUMNS_SQL).all([name]) as { name: string }[]
    this.#table = `main.${quoteName(name)}`
    this.#columns = rows.map((column) => quoteName(column.name))
    this.#statements.clear()
  }

  #applyRow(operation: number): boolean {
    // The flag "indirect" is skipped.
    this.#at++
    const old = operation === OPERATION.insert ? [] : this.#values()
    const written = operation === OPERATION.delete ? [] : this.#values()
    const key = old.map((value, i) => (this.#keyFlags[i] ? value : undefined))
    const bound: SqlValue[] = []
    let shape = String(operation)
    for (const value of [...written, ...key]) {
      shape += value === undefined ? '-' : value instanceof InvalidText ? 'i' : 'v'
      if (value !== undefined) bound.push(value)
    }
    let statement = this.#statements.get(shape)
    if (!statement) {
      statement = this.#connection.prepare(this.#sqlOf(operation, written, key))
      this.#statements.set(shape, statement)
    }
    return statement.run(bound).changes === 1
  }

  #sqlOf(operation: number, written: Values, key: Values): string {
    if (operation === OPERATION.insert)
      return `insert or abort into ${this.#table} values (${written.map(placeholder).join(', ')})`
    const pairs = (values: Values): string[] =>
      values.flatMap((it, i) =>
        it === undefined ? [] : `${this.#columns[i]} = ${placeholder(it)}`,
      )
    const where = `where ${pairs(key).join(' and ')}`
    if (operation === OPERATION.delete) return `delete from ${this.#table} ${where}`
    return `update or abort ${this.#table} set ${pairs(written).join(', ')} ${where}`
  }

  #values(): Values {
    const values: (SqlValue | undefined)[] = []
    while (values.length < this.#keyFlags.length) values.push(this.#value())
    return values
  }

  #value(): SqlValue | undefined {
    const type = this.#bytes[this.#at++]
    if (type === TYPE.undefined) return undefined
    if (type === TYPE.null) return null
    if (type === TYPE.integer) return this.#bytes.readBigInt64BE((this.#at += 8) - 8)
    if (type === TYPE.real) return this.#bytes.readDoubleBE((this.#at += 8) - 8)
    const bytes = this.#take(this.#varint())
    return type === TYPE.text ? toLosslessText(bytes.toString(), bytes) : bytes
  }

  #varint(): number {
    for (let value = 0; ;) {
      const byte = this.#bytes[this.#at++]!
      value = value * 0x80 + (byte & 0x7f)
      if (byte < 0x80) return value
    }
  }

  #take(length: number): Buffer {
    return this.#bytes.subarray(this.#at, (this.#at += length))
  }
}

/** Invalid text is bound as bytes, and the concatenation makes it text again. */
function placeholder(value: SqlValue | undefined): string {
  return value instanceof InvalidText ? "(? || '')" : '?'
}

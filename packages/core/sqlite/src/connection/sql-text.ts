// SQL text in WebAssembly memory, read one statement at a time. Converts between SQLite's offsets
// in UTF-8 bytes and JavaScript's offsets in UTF-16 code units.
import { type Pointer, SQLITE_ERROR } from '../module/abi.ts'
import { SqliteError } from '../errors.ts'
import type { Heap } from '../module/heap.ts'

/** The start of a comment that restricts a text to table grants: see wasm/src/sql/grants.h. */
const RESTRICTION_START = '/*quorumlite:grants'

/** If the text begins with a restriction, then so does each of its statements in memory. */
export class SqlText {
  readonly #heap: Heap
  readonly #sql: string
  readonly #address: Pointer
  readonly #bytes: number
  readonly #ascii: boolean
  readonly #restrictionBytes: number
  #byteOffset = 0
  #offset: number

  /**
   * Copies the text into WebAssembly memory, which the caller releases with `free`. Throws
   * SqliteError for a NUL character, because SQLite would ignore the rest of the text.
   */
  constructor(heap: Heap, sql: string, fromOffset: number) {
    const nul = sql.indexOf('\0', fromOffset)
    if (nul >= 0) {
      throw new SqliteError('the SQL text contains a NUL character', {
        code: SQLITE_ERROR,
        offset: nul,
      })
    }
    const rest = fromOffset === 0 ? sql : sql.slice(fromOffset)
    const bytes = Buffer.byteLength(rest)
    this.#heap = heap
    this.#sql = sql
    this.#offset = Math.min(fromOffset, sql.length)
    this.#bytes = bytes
    this.#ascii = bytes === rest.length
    this.#address = heap.allocate(bytes + 1)
    heap.text.write(rest, this.#address, bytes, 'utf8')
    heap.u8[this.#address + bytes] = 0
    const end = rest.startsWith(RESTRICTION_START) ? rest.indexOf('*/') : -1
    this.#restrictionBytes = end < 0 ? 0 : Buffer.byteLength(rest.slice(0, end + 2))
    if (end >= 0)
      [this.#byteOffset, this.#offset] = [this.#restrictionBytes, this.#offset + end + 2]
  }

  /** Address of the unread text, including its restriction. */
  get address(): Pointer {
    return this.#address + this.#byteOffset - this.#restrictionBytes
  }

  /** Length of the unread text, including its restriction. It is 0 if all was read. */
  get bytes(): number {
    const unread = this.#bytes - this.#byteOffset
    return unread && unread + this.#restrictionBytes
  }

  /** Offset of the unread text, in UTF-16 code units. */
  get offset(): number {
    return this.#offset
  }

  /** Converts an offset in the unread text to an offset in the whole text, in UTF-16 code units. */
  offsetAt(byteOffset: number): number {
    const bytes = Math.max(0, byteOffset - this.#restrictionBytes)
    if (this.#ascii) return this.#offset + bytes
    this.#heap.refresh()
    const address = this.#address + this.#byteOffset
    return this.#offset + this.#heap.text.toString('utf8', address, address + bytes).length
  }

  /** Reads and returns the next `bytes` bytes. */
  read(bytes: number): string {
    const begin = this.#offset
    const { address } = this
    this.#offset = this.offsetAt(bytes)
    this.#byteOffset += Math.max(0, bytes - this.#restrictionBytes)
    if (this.#restrictionBytes > 0)
      this.#heap.u8.copyWithin(this.address, address, address + this.#restrictionBytes)
    return this.#sql.slice(begin, this.#offset).trim()
  }

  free(): void {
    this.#heap.free(this.#address)
  }
}

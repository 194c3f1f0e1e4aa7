// The checksum of a column is the sum of the hashes of its values, in the canonical form of their
// `Proof`. Each hash is seeded with the row's primary key, so a value in the wrong row changes it.
// The hash of a key column is seeded with the key columns before it.

import { hash as digest } from 'node:crypto'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Connection } from '@quorumlite/sqlite'
import { CellType, quoteName, type SqlValue } from '@quorumlite/wire'
import type { TablePlan } from '../plan/plan-import.ts'
import { toFrom } from '../source/relations.ts'
import type { Snapshot } from '../source/snapshot.ts'
import type { Proof } from '../storage/storage.ts'
import { TextHash } from './text-hash.ts'

export interface Checksums {
  readonly rows: number
  /** One for each column, modulo 2^64. */
  readonly sums: readonly bigint[]
}

/** The sums of this many 32-bit halves are exact as numbers. */
const BATCH_ROWS = 16_384
const BATCH_BYTES = 256 * 1024

/**
 * Lets PostgreSQL compute the checksums. If its text is not UTF-8, a digest of the converted text
 * is hashed instead.
 */
export async function checksumsOfSource(
  snapshot: Snapshot,
  table: TablePlan,
  isUtf8: boolean,
): Promise<Checksums> {
  const hash = ({ form, original }: Proof, column: string, seed: string): string => {
    const value = `(${original(column)})`
    if (form === 'integer') return `hashtextextended('', ${value}::int8 # ${seed})`
    const text =
      form === 'bytes' ? `md5(${value})` : isUtf8 ? value : `md5(convert_to(${value}, 'UTF8'))`
    return `hashtextextended(${text} COLLATE "C", ${seed})`
  }
  const seeds = ['0::int8']
  for (const { source, storage } of table.primaryKey)
    seeds.push(hash(storage.proof, quoteName(source.name), seeds.at(-1)!))
  const columns = table.columns.map((column, i) => {
    const key = table.primaryKey.indexOf(column)
    if (key < 0)
      return {
        inner: `${quoteName(column.source.name)} AS c${i}`,
        outer: hash(column.storage.proof, `c${i}`, 'seed'),
      }
    const isLast = key === table.primaryKey.length - 1
    return isLast ? { outer: 'seed' } : { inner: `${seeds[key + 1]} AS c${i}`, outer: `c${i}` }
  })
  const inner = [`${seeds.at(-1)} AS seed`, ...columns.flatMap((it) => it.inner ?? [])]
  const sums = columns.map(({ outer }) => `coalesce(sum(${outer}), 0)`)
  // OFFSET keeps the planner from computing the seed again for each column.
  const [row] = await snapshot.query<{ rows: string; sums: string[] }>(
    `SELECT count(*) AS rows, ARRAY[${sums.join(', ')}]::text[] AS sums
     FROM (SELECT ${inner.join(', ')} FROM ${toFrom(table.source)} OFFSET 0) t`,
  )
  return { rows: Number(row!.rows), sums: row!.sums.map((it) => BigInt.asUintN(64, BigInt(it))) }
}

/** Computes the checksums from the values that SQLite reads back. */
export async function checksumsOfTarget(
  connection: Connection,
  table: TablePlan,
  isUtf8: boolean,
  onProgress: (rows: number) => void,
): Promise<Checksums> {
  const read = [...new Set([...table.primaryKey, ...table.columns])]
  const proofs = read.map(({ storage }) => storage.proof)
  const statement = connection.cached(
    `SELECT ${read.map(({ name }) => quoteName(name)).join()} FROM ${quoteName(table.name)}`,
  )
  const sums = table.columns.map(() => 0n)
  for (let rows = 0; ;) {
    const { rowCount, cells, done } = statement.stepCells(BATCH_ROWS, BATCH_BYTES)
    const halves = sumCells(
      new CellHasher(cells, isUtf8),
      rowCount,
      proofs,
      table.primaryKey.length,
    )
    for (let i = 0; i < sums.length; i++)
      sums[i] = BigInt.asUintN(
        64,
        sums[i]! + (BigInt(halves[2 * i]!) << 32n) + BigInt(halves[2 * i + 1]!),
      )
    rows += rowCount
    if (done) return { rows, sums: table.columns.map((it) => sums[read.indexOf(it)]!) }
    onProgress(rows)
    await nextTurn()
  }
}

/** Returns the sums of the high and the low halves of each column's hashes. */
function sumCells(
  hasher: CellHasher,
  rowCount: number,
  proofs: readonly Proof[],
  keyLength: number,
): Float64Array {
  const halves = new Float64Array(2 * proofs.length)
  const { hash } = hasher
  for (let row = 0; row < rowCount; row++) {
    let seedHigh = 0
    let seedLow = 0
    for (let i = 0; i < proofs.length; i++) {
      hasher.next(proofs[i]!, seedHigh, seedLow)
      if (i < keyLength) {
        seedHigh = hash.high
        seedLow = hash.low
      }
      halves[2 * i]! += hash.high
      halves[2 * i + 1]! += hash.low >>> 0
    }
  }
  return halves
}

const scratch = new DataView(new ArrayBuffer(1024))
const scratchBytes = Buffer.from(scratch.buffer)

/** Hashes encoded cells. It decodes only those that have to be restored first. */
class CellHasher {
  readonly hash = new TextHash()
  readonly #bytes: Buffer
  readonly #view: DataView
  readonly #isUtf8: boolean
  #at = 0

  constructor({ buffer, byteOffset, length }: Uint8Array, isUtf8: boolean) {
    this.#bytes = Buffer.from(buffer, byteOffset, length)
    this.#view = new DataView(buffer, byteOffset, length)
    this.#isUtf8 = isUtf8
  }

  next({ restore, restoreQuickly }: Proof, seedHigh: number, seedLow: number): void {
    const { hash } = this
    const view = this.#view
    const at = this.#at + 4
    const tag = view.getUint32(at - 4, true)
    const type = tag & 7
    const length =
      type === CellType.int32
        ? 4
        : type === CellType.int64 || type === CellType.double
          ? 8
          : tag >>> 3
    this.#at = at + ((length + 3) & ~3)
    const number =
      restoreQuickly && type === CellType.text ? restoreQuickly(this.#bytes, at, length) : NaN
    if (Number.isSafeInteger(number))
      hash.compute(view, 0, 0, Math.floor(number / 2 ** 32) ^ seedHigh, number ^ seedLow)
    else if (type === CellType.null) hash.high = hash.low = 0
    else if (restore) this.#hashValue(restore(this.#decode(type, at, length)), seedHigh, seedLow)
    else if (type === CellType.int32 || type === CellType.int64) {
      const low = view.getInt32(at, true)
      const high = type === CellType.int32 ? low >> 31 : view.getInt32(at + 4, true)
      hash.compute(view, 0, 0, high ^ seedHigh, low ^ seedLow)
    } else if (type === CellType.text && this.#isUtf8)
      hash.compute(view, at, length, seedHigh, seedLow)
    else this.#hashText(digest('md5', this.#bytes.subarray(at, at + length)), seedHigh, seedLow)
  }

  #decode(type: number, at: number, length: number): NonNullable<SqlValue> {
    if (type === CellType.int32) return BigInt(this.#view.getInt32(at, true))
    if (type === CellType.int64) return this.#view.getBigInt64(at, true)
    if (type === CellType.double) return this.#view.getFloat64(at, true)
    return this.#bytes.toString('utf8', at, at + length)
  }

  #hashValue(value: bigint | string, seedHigh: number, seedLow: number): void {
    if (typeof value === 'string')
      return this.#hashText(this.#isUtf8 ? value : digest('md5', value), seedHigh, seedLow)
    scratch.setBigInt64(0, value)
    this.hash.compute(scratch, 0, 0, scratch.getInt32(0) ^ seedHigh, scratch.getInt32(4) ^ seedLow)
  }

  #hashText(text: string, seedHigh: number, seedLow: number): void {
    if (text.length * 3 <= scratch.byteLength)
      return this.hash.compute(scratch, 0, scratchBytes.write(text), seedHigh, seedLow)
    const { buffer, byteOffset, length } = Buffer.from(text)
    this.hash.compute(new DataView(buffer), byteOffset, length, seedHigh, seedLow)
  }
}

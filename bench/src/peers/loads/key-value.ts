// Inserts and reads of rows with an integer key and random bytes.

import { randomBytes } from 'node:crypto'
import type { KeyAndValue, KeyValueClient } from '../clients/client.ts'
import { connectSql, expectEqual, type StartWorkload } from './workload.ts'

const VALUE_BYTES = 100
const BULK_ROWS = 1_000
const POINT_READ_ROWS = 1_000
const POINT_READ_FILLERS = 50
const RESULT_ROWS = 10_000
/** Keys that are this far apart have the same value. */
const DISTINCT_VALUES = 1021

export interface InsertOptions {
  readonly callers: number
  /** Default: 1, which all callers share. */
  readonly clients?: number
  readonly valueBytes?: number
}

export function inserts({ callers, clients = 1, valueBytes }: InsertOptions): StartWorkload {
  return async ({ table, connect }) => {
    const all = await Promise.all(Array.from({ length: clients }, connect))
    const rows = await Rows.create(all[0]!, table, valueBytes)
    return {
      callers: Array.from({ length: callers }, (_, i) => {
        const client = all[i % clients]!
        return () => client.insert(table, ...rows.next())
      }),
      verify: () => rows.verify(),
    }
  }
}

/** One call makes `count` inserts, one after the other. */
export function insertsInSequence(count: number): StartWorkload {
  return async (context) => {
    const workload = await inserts({ callers: 1 })(context)
    const insertAll = async (): Promise<void> => {
      for (let i = 0; i < count; i++) await workload.callers[0]!()
    }
    return { ...workload, callers: [insertAll], operationsPerCall: count }
  }
}

export const bulkInserts: StartWorkload = async (context) => {
  const client = await connectSql(context)
  const rows = await Rows.create(client, context.table)
  return {
    callers: [() => client.insertMany(context.table, rows.take(BULK_ROWS))],
    operationsPerCall: BULK_ROWS,
    verify: () => rows.verify(),
  }
}

export const pointReads: StartWorkload = async ({ table, connect }) => {
  const client = await connect()
  const rows = await Rows.create(client, table)
  for (let count = 0; count < POINT_READ_ROWS; count += POINT_READ_FILLERS) {
    await Promise.all(rows.take(POINT_READ_FILLERS).map((row) => client.insert(table, ...row)))
  }
  let key = 0
  const read = async (): Promise<void> => {
    key = (key + 7919) % POINT_READ_ROWS
    rows.check(key, await client.read(table, key))
  }
  return { callers: [read] }
}

export const largeResults: StartWorkload = async (context) => {
  const { table } = context
  const client = await connectSql(context)
  const rows = await Rows.create(client, table)
  for (let count = 0; count < RESULT_ROWS; count += BULK_ROWS) {
    await client.insertMany(table, rows.take(BULK_ROWS))
  }
  let sample = 0
  const read = async (): Promise<void> => {
    const found = await client.query<{ k: number; v: Uint8Array }>(`SELECT k, v FROM ${table}`)
    expectEqual('the number of rows', found.length, RESULT_ROWS)
    // One row of each result: to compare all would be a large part of the time.
    sample = (sample + 7919) % RESULT_ROWS
    rows.check(found[sample]!.k, found[sample]!.v)
  }
  return { callers: [read] }
}

/** The rows of a table: keys ascend from 0, and the value follows from the key. */
class Rows {
  readonly #client: KeyValueClient
  readonly #table: string
  readonly #valueBytes: number
  /** Values are overlapping parts of this, so that the load does not measure making them. */
  readonly #random: Buffer
  #count = 0

  private constructor(client: KeyValueClient, table: string, valueBytes: number) {
    this.#client = client
    this.#table = table
    this.#valueBytes = valueBytes
    this.#random = randomBytes(DISTINCT_VALUES * VALUE_BYTES + valueBytes)
  }

  static async create(client: KeyValueClient, table: string, valueBytes = VALUE_BYTES) {
    await client.createTable(table)
    return new Rows(client, table, valueBytes)
  }

  next(): KeyAndValue {
    const key = this.#count++
    return [key, this.#valueOf(key)]
  }

  take(count: number): KeyAndValue[] {
    return Array.from({ length: count }, () => this.next())
  }

  check(key: number, value: Uint8Array | undefined): void {
    if (value && this.#valueOf(key).equals(value)) return
    throw new Error(`key ${key} has ${value ? 'a wrong' : 'no'} value`)
  }

  /** Checks the number of rows, and the first, the middle and the last one. */
  async verify(): Promise<void> {
    expectEqual('the number of rows', await this.#client.count(this.#table), this.#count)
    for (const key of [0, this.#count >> 1, this.#count - 1]) {
      this.check(key, await this.#client.read(this.#table, key))
    }
  }

  #valueOf(key: number): Buffer {
    const from = (key % DISTINCT_VALUES) * VALUE_BYTES
    return this.#random.subarray(from, from + this.#valueBytes)
  }
}

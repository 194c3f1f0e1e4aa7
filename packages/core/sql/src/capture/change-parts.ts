// Turns the records of a transaction into the rows of the feed, which are called parts here.
import type { CaptureBuffer } from '@quorumlite/sqlite'
import {
  CHANGE_HEADER_BYTES,
  ChangeKind,
  foldName,
  type StoredSchemaChange,
} from '@quorumlite/wire'
import type { CapturedTable } from './captured-schema.ts'

type Records = Pick<CaptureBuffer, 'view'>

/** What the numbers in the buffer of a transaction stand for. */
export interface CapturedTransaction {
  readonly buffer: Records
  readonly tables: readonly CapturedTable[]
  readonly schemaChanges: readonly StoredSchemaChange[]
  readonly atBegin: readonly CapturedTable[]
  readonly atCommit: readonly CapturedTable[]
}

/** A part is closed before a record that would make it larger than this. */
const PART_BYTES = 1024 * 1024

/**
 * One row of the feed: a sequence of records, with the descriptions of their tables. The records of
 * changed rows are not copied out of the buffer until `encode`.
 */
export class ChangePart {
  bytes = 0
  readonly #buffer: Records
  readonly #pieces: (Uint8Array | { readonly from: number; to: number })[] = []
  readonly #described = new Set<number>()

  constructor(buffer: Records) {
    this.#buffer = buffer
  }

  describe(number: number, table: CapturedTable): this {
    if (this.#described.has(number)) return this
    this.#described.add(number)
    return this.add(ChangeKind.table, number, table.json)
  }

  add(kind: number, number: number, payload: Uint8Array = NO_PAYLOAD): this {
    const header = Buffer.allocUnsafe(CHANGE_HEADER_BYTES)
    header.writeUInt32LE(kind + 8 * payload.length, 0)
    header.writeUInt32LE(number, 4)
    this.#pieces.push(header, payload)
    this.bytes += header.length + payload.length
    return this
  }

  addFromBuffer(from: number, to: number): void {
    const last = this.#pieces.at(-1)
    if (last && 'to' in last && last.to === from) last.to = to
    else this.#pieces.push({ from, to })
    this.bytes += to - from
  }

  encode(): Uint8Array {
    const records = this.#buffer.view()
    const pieces = this.#pieces.map((it) => ('to' in it ? records.subarray(it.from, it.to) : it))
    return Buffer.concat(pieces, this.bytes)
  }
}

/**
 * Splits the records of a transaction into one or more parts. If the buffer has dropped rows of a
 * table, the parts have none of its rows, but a `reload` record at the end.
 * @param withoutRows replaces the rows of all tables by `reload` records
 */
export function toParts(transaction: CapturedTransaction, withoutRows: boolean): ChangePart[] {
  const { buffer, tables, schemaChanges, atBegin, atCommit } = transaction
  const records = buffer.view()
  const { lost, changesSchema } = findLosses(transaction, records, withoutRows)
  const parts = [new ChangePart(buffer)]
  const partFor = (bytes: number): ChangePart => {
    const used = parts.at(-1)!.bytes
    if (used > 0 && used + bytes > PART_BYTES) parts.push(new ChangePart(buffer))
    return parts.at(-1)!
  }
  const reload = (candidates: readonly CapturedTable[]): void => {
    for (const table of lost.size > 0 ? candidates : []) {
      if (!lost.has(table.id)) continue
      const number = tables.indexOf(table)
      partFor(table.json.length).describe(number, table).add(ChangeKind.reload, number)
    }
  }
  // Tables with dropped rows also get a `reload` at the start, because their outdated rows in a
  // consumer's copy could make a change of the schema fail, such as a new unique index.
  if (changesSchema) reload(atBegin)
  forEachRecord(records, (kind, number, from, to) => {
    if (kind === ChangeKind.schema) {
      const json = Buffer.from(JSON.stringify(schemaChanges[number]))
      partFor(json.length).add(kind, 0, json)
    } else if (!lost.has(tables[number]!.id)) {
      partFor(to - from)
        .describe(number, tables[number]!)
        .addFromBuffer(from, to)
    }
  })
  reload(atCommit)
  return parts
}

const NO_PAYLOAD = new Uint8Array(0)

/**
 * Finds the tables whose rows are missing from the feed. `lost` has every name that these tables
 * had during the transaction.
 */
function findLosses(
  { tables, schemaChanges }: CapturedTransaction,
  records: Uint8Array,
  withoutRows: boolean,
): { readonly lost: ReadonlySet<string>; readonly changesSchema: boolean } {
  const lost = new Set<string>()
  const otherNames = new Map<string, string[]>()
  const link = (a: string, b: string): void => {
    if (!otherNames.get(a)?.push(b)) otherNames.set(a, [b])
  }
  let changesSchema = false
  forEachRecord(records, (kind, number) => {
    if (kind !== ChangeKind.schema) {
      if (kind === ChangeKind.reload || withoutRows) lost.add(tables[number]!.id)
      return
    }
    changesSchema = true
    for (const { before, after } of schemaChanges[number]!.tables) {
      if (!before || !after) continue
      link(foldName(before.name), foldName(after.name))
      link(foldName(after.name), foldName(before.name))
    }
  })
  // The loop also visits the names that it adds.
  for (const id of lost) for (const other of otherNames.get(id) ?? []) lost.add(other)
  return { lost, changesSchema }
}

export function forEachRecord(
  records: Uint8Array,
  visit: (kind: number, number: number, from: number, to: number) => void,
): void {
  const view = new DataView(records.buffer, records.byteOffset, records.length)
  for (let from = 0; from < records.length;) {
    const word = view.getUint32(from, true)
    const to = from + CHANGE_HEADER_BYTES + (word >>> 3)
    visit(word & 7, view.getUint32(from + 4, true), from, to)
    from = to
  }
}

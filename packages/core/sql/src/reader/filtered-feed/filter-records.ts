// Removes what is not granted from one row of the change feed. The format of its records is under
// "Change feed" in docs/internals/formats.md.
//
// Records name tables and columns as they were at the time. A consumer's cursor was issued when the
// names meant what they mean now, so they can be trusted up to the first schema change that affects
// a delivered name. The filter never goes past such a change.

import {
  CHANGE_HEADER_BYTES,
  ChangeKind,
  ChangeValueType,
  firstTokens,
  firstWords,
  foldName,
  malformed,
  quoteName,
  splitSchemaChange,
  type StoredSchemaChange,
  type StoredTable,
  toBuffer,
  unquoteName,
} from '@quorumlite/wire'
import { type GrantedFeed, narrowTable } from './granted-feed.ts'

interface TableFilter {
  /** The payload of the table's record for the consumer. */
  readonly json: Uint8Array
  /** For each value of a changed row, whether it is delivered. */
  readonly keeps: readonly boolean[]
}

/** `hidden` if the table is not delivered, and `changed` if it differs from the granted one. */
type Verdict = TableFilter | 'hidden' | 'changed'

export class RecordFilter {
  readonly #feed: GrantedFeed
  /** By the JSON of a table's description, which each row of the feed repeats. */
  readonly #verdicts = new Map<string, Verdict>()

  constructor(feed: GrantedFeed) {
    this.#feed = feed
  }

  /** Returns the pieces of the delivered records, or undefined if the consumer needs a snapshot. */
  filter(stored: Uint8Array): Uint8Array[] | undefined {
    const bytes = toBuffer(stored)
    const pieces: Uint8Array[] = []
    const add = (kind: number, number: number, payload: readonly Uint8Array[]): void =>
      void pieces.push(...toRecord(kind, number, payload))
    const tables = new Map<number, TableFilter & { isDescribed?: true }>()
    for (let at = 0; at < bytes.length;) {
      const [word, number] = [bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4)]
      const kind = word & 7
      const start = at + CHANGE_HEADER_BYTES
      at = start + (word >>> 3)
      if (kind === ChangeKind.table) {
        const verdict = this.#verdictOf(bytes.toString('utf8', start, at))
        if (verdict === 'changed') return undefined
        if (verdict !== 'hidden') tables.set(number, { ...verdict })
      } else if (kind === ChangeKind.schema) {
        const change = JSON.parse(bytes.toString('utf8', start, at)) as StoredSchemaChange
        const sql = this.#filterSchemaChange(change)
        if (sql === undefined) return undefined
        if (sql !== '') add(kind, 0, [Buffer.from(JSON.stringify({ sql, tables: [] }))])
      } else {
        const table = tables.get(number)
        const payload = table && filterValues(kind, bytes.subarray(start, at), table.keeps)
        if (!payload) continue
        // A description without a change would reveal that hidden columns were updated.
        if (!table.isDescribed) add(ChangeKind.table, number, [table.json])
        table.isDescribed = true
        add(kind, number, payload)
      }
    }
    return pieces
  }

  #verdictOf(json: string): Verdict {
    let verdict = this.#verdicts.get(json)
    if (!verdict) this.#verdicts.set(json, (verdict = this.#judge(JSON.parse(json) as StoredTable)))
    return verdict
  }

  #judge(table: StoredTable): Verdict {
    const granted = this.#feed.tables.get(table.name)
    if (!granted) return 'hidden'
    const narrowed = narrowTable(table, granted.columns)
    if (!narrowed) return 'changed'
    const names = new Set(narrowed.columns.map(([name]) => name))
    const keeps = table.columns.flatMap(([name, , kind]) =>
      kind === 'virtual' ? [] : names.has(name),
    )
    return {
      json: Buffer.from(JSON.stringify(narrowed)),
      keeps: table.rowid === 'own' ? [true, ...keeps] : keeps,
    }
  }

  /** Returns the SQL for the consumer, which may be empty, or undefined if it needs a snapshot. */
  #filterSchemaChange({ sql: script, tables }: StoredSchemaChange): string | undefined {
    const { tables: granted, description } = this.#feed
    for (const { before, after } of tables) {
      const columns = (granted.get(before?.name ?? '') ?? granted.get(after?.name ?? ''))?.columns
      if (!columns) continue
      const [old, now] = [before, after].map((it) => it && narrowTable(it, columns))
      const shape = (table: StoredTable): string =>
        JSON.stringify({ ...table, unique: undefined, keyCollation: undefined })
      if (!old || !now || shape(old) !== shape(now)) return undefined
    }
    const [sql] = splitSchemaChange(script) ?? []
    if (sql === undefined) return undefined
    const name = objectOf(sql)
    const isDelivered = description.schema.some((it) => foldName(it.name) === foldName(name))
    switch (firstWords(sql, 2)) {
      case 'drop index':
        return `DROP INDEX IF EXISTS ${quoteName(name)}`
      case 'create index':
      case 'create unique':
        return isDelivered ? sql : ''
      // If no description has changed, the statement has added or dropped a constraint.
      case 'alter table':
        return isDelivered && tables.length === 0 ? undefined : ''
      default:
        return ''
    }
  }
}

/**
 * Returns the records that create and load the tables which only `after` delivers, as if they had just
 * entered the feed. Returns undefined if the two deliver a table differently.
 */
export function recordsOfAddedTables(
  before: GrantedFeed | undefined,
  after: GrantedFeed | undefined,
): Uint8Array[] | undefined {
  if (!before || !after) return []
  for (const [name, table] of before.tables)
    if (JSON.stringify(after.tables.get(name)) !== JSON.stringify(table)) return undefined
  const definitions = Map.groupBy(after.description.schema, ({ table }) => foldName(table))
  const toJson = (value: unknown): Uint8Array[] => [Buffer.from(JSON.stringify(value))]
  const added = after.description.tables.filter(({ name }) => !before.tables.has(name))
  return added.flatMap((table) => {
    const texts = definitions.get(foldName(table.name))!.map(({ sql }) => sql)
    const sql = texts.includes('') ? '' : texts.join(';\n')
    const change: StoredSchemaChange = { sql, tables: [{ before: null, after: table }] }
    return [
      ...toRecord(ChangeKind.schema, 0, toJson(change)),
      ...toRecord(ChangeKind.table, 0, toJson(table)),
      ...toRecord(ChangeKind.reload, 0, []),
    ]
  })
}

function toRecord(kind: number, number: number, payload: readonly Uint8Array[]): Uint8Array[] {
  const header = Buffer.allocUnsafe(CHANGE_HEADER_BYTES)
  header.writeUInt32LE(kind + 8 * payload.reduce((sum, it) => sum + it.length, 0), 0)
  header.writeUInt32LE(number, 4)
  return [header, ...payload]
}

/** Returns the name of the object that a CREATE, ALTER or DROP statement is about. */
function objectOf(sql: string): string {
  const texts = firstTokens(sql, 9).map(({ text }) => text)
  const wordAt = (i: number): string => foldName(texts[i] ?? '')
  let at = wordAt(1) === 'unique' ? 3 : 2
  if (wordAt(at) === 'if') at += wordAt(at + 1) === 'not' ? 3 : 2
  return unquoteName(texts[texts[at + 1] === '.' ? at + 2 : at] ?? '')
}

/** Returns the delivered values, or undefined for an update that changes none of them. */
function filterValues(
  kind: number,
  payload: Buffer,
  keeps: readonly boolean[],
): Uint8Array[] | undefined {
  if (kind === ChangeKind.reload) return []
  const runs: [start: number, end: number][] = []
  let isChanged = kind !== ChangeKind.update
  let at = 0
  for (const keep of keeps) {
    const start = at
    const middle = (at = endOfValue(payload, at))
    if (kind === ChangeKind.update) at = endOfValue(payload, at)
    if (!keep) continue
    isChanged ||=
      payload[middle] !== ChangeValueType.same &&
      payload.compare(payload, start, middle, middle, at) !== 0
    const last = runs.at(-1)
    if (last?.[1] === start) last[1] = at
    else runs.push([start, at])
  }
  if (at !== payload.length) throw malformed('change record does not match its declared length')
  return isChanged ? runs.map(([start, end]) => payload.subarray(start, end)) : undefined
}

function endOfValue(payload: Buffer, at: number): number {
  switch (payload[at]) {
    case ChangeValueType.int32:
      return at + 5
    case ChangeValueType.int64:
    case ChangeValueType.double:
      return at + 9
    case ChangeValueType.text:
    case ChangeValueType.blob:
      return at + 5 + payload.readUInt32LE(at + 1)
    default:
      return at + 1
  }
}

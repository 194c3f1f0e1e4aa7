// Reads the old and the new version of each row that other writes have changed. The fate of a row in a
// cascade depends on its parents, and decides that of its children, so these come with it.

import { quoteName, readParentColumns, runQueries } from '@quorumlite/wire'
import type { SourceTable } from '../plan/planned-tables.ts'
import type { Action } from '../plan/row-steps.ts'
import { replayFailed } from './replay-failed.ts'
import {
  hasKey,
  idOf,
  keyColumns,
  keyOf,
  type Row,
  type StoredRows,
  type TableShape,
  tableOf,
} from '../plan/stored-rows.ts'

export type Pair<T> = readonly [before: T, after: T]
/** Some of the changed rows. Each row that a change can affect is in exactly one chunk. */
export type Chunk = Map<SourceTable, Map<string, Pair<Row | undefined>>>

/** A query for the keys of the rows that are related to one row. */
interface Relation {
  readonly table: SourceTable
  readonly sql: string
}

const CHUNK_BYTES = 1024 * 1024
/** A change that reaches more rows than this is not replayed. */
const FAMILY_BYTES_MAX = 48 * 1024 * 1024
const ROW_BYTES = 100

export class ChangedRows {
  readonly #versions: Pair<StoredRows>
  readonly #shapeOf: (table: SourceTable) => TableShape
  readonly #parents = new Map<SourceTable, Relation[]>()
  readonly #children = new Map<SourceTable, Relation[]>()
  /** The rows whose children are in a chunk. */
  readonly #done = new Set<string>()
  #chunk: Chunk = new Map()
  #bytes = 0

  constructor(
    versions: Pair<StoredRows>,
    shapeOf: (table: SourceTable) => TableShape,
    actions: readonly Action[],
  ) {
    this.#versions = versions
    this.#shapeOf = shapeOf
    for (const { key, parent, child } of actions) {
      const [p, c] = [shapeOf(parent.source!), shapeOf(child.source!)]
      const to = runQueries(versions[0].connection, readParentColumns(key))
      const on = to.map((it, i) => `p.${quoteName(it)} = c.${quoteName(key.from[i]!)}`)
      const from = `FROM ${tableOf(p)} AS p JOIN ${tableOf(c)} AS c ON ${on.join(' AND ')}`
      const up = `SELECT ${keyColumns(p, 'p').join()} ${from} WHERE ${hasKey(c, 'c')}`
      const down = `SELECT ${keyColumns(c, 'c').join()} ${from} WHERE ${hasKey(p, 'p')}`
      this.#parents.getOrInsert(child.source!, []).push({ table: parent.source!, sql: up })
      this.#children.getOrInsert(parent.source!, []).push({ table: child.source!, sql: down })
    }
  }

  /** @param keys may repeat rows, and name rows that have not changed */
  *chunks(keys: Iterable<readonly [SourceTable, Row]>): Generator<Chunk> {
    for (const [table, key] of keys) {
      this.#addFamily(table, key)
      if (this.#bytes >= CHUNK_BYTES) yield this.#take()
    }
    if (this.#bytes > 0) yield this.#take()
  }

  #take(): Chunk {
    const chunk = this.#chunk
    this.#chunk = new Map()
    this.#bytes = 0
    return chunk
  }

  #addFamily(first: SourceTable, firstKey: Row): void {
    const open: [SourceTable, Row, 'changed' | 'parent' | 'child'][] = [
      [first, firstKey, 'changed'],
    ]
    for (let next; (next = open.pop());) {
      const [table, key, role] = next
      const shape = this.#shapeOf(table)
      const pair = this.#read(shape, key)
      const row = pair[0] ?? pair[1]
      if (!row) continue
      const id = idOf(keyOf(shape, row))!
      const isAffected = role === 'child' || idOf(pair[0]) !== idOf(pair[1])
      const isNew = isAffected && !this.#done.has(`${table.root} ${id}`)
      if (role === 'changed' && !isNew) continue
      const follow = (relations: Relation[] | undefined, as: 'parent' | 'child'): void => {
        for (const { table: related, sql } of relations ?? []) {
          const found = this.#versions.flatMap((rows) => rows.query(sql, key))
          for (const it of new Map(found.map((each) => [idOf(each), each])).values())
            open.push([related, it, as])
        }
      }
      const rows = this.#chunk.getOrInsertComputed(table, () => new Map())
      if (!rows.has(id)) {
        rows.set(id, pair)
        this.#bytes += ROW_BYTES + (idOf(pair[0])?.length ?? 0) + (idOf(pair[1])?.length ?? 0)
        follow(this.#parents.get(table), 'parent')
      }
      if (!isNew) continue
      this.#done.add(`${table.root} ${id}`)
      follow(this.#children.get(table), 'child')
      if (open.length > 0 && this.#bytes + ROW_BYTES * open.length > FAMILY_BYTES_MAX)
        throw replayFailed(`a changed row of table ${first.name} has too many dependent rows`)
    }
  }

  #read(shape: TableShape, key: Row): Pair<Row | undefined> {
    const [before, after] = this.#versions.map((rows) => rows.find(shape, key)) as [Row[], Row[]]
    if (before.length > 1 || after.length > 1)
      throw replayFailed(`the primary key of table ${shape.name} does not identify a row`)
    return [before[0], after[0]]
  }
}

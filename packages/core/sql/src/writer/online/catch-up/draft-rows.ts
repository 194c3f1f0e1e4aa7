// Changes the rows of a draft, and verifies each change: the row must have been as expected, and must
// be as intended afterwards.

import { SqliteError } from '@quorumlite/sqlite'
import { replayFailed } from './replay-failed.ts'
import { idOf, keyOf, type Row, type StoredRows, type TableShape } from '../plan/stored-rows.ts'
import type { Pair } from './changed-rows.ts'
import type { OrphanCheck } from './orphan-check.ts'

/** SQLITE_CONSTRAINT_PRIMARYKEY, _UNIQUE and _ROWID. */
const DUPLICATE_CODES = [1555, 2067, 2579]

export class DraftRows {
  readonly #rows: StoredRows
  readonly #orphans: OrphanCheck
  /** The rows that conflict with others, which may still change. */
  readonly #postponed: [TableShape, Row][] = []

  constructor(rows: StoredRows, orphans: OrphanCheck) {
    this.#rows = rows
    this.#orphans = orphans
  }

  /**
   * Replaces some rows by others. Returns whether they differ.
   *
   * @param isRandom whether the draft may have other values than the old rows, apart from their keys
   */
  replace(shape: TableShape, [before, after]: Pair<readonly Row[]>, isRandom: boolean): boolean {
    const added = new Map(after.map((row) => [idOf(keyOf(shape, row)), row]))
    const changes: { key: Row; stored: Row; row: Row | undefined; positions: number[] }[] = []
    for (const old of before) {
      const key = keyOf(shape, old)
      const row = added.get(idOf(key))
      added.delete(idOf(key))
      if (idOf(row) === idOf(old)) continue
      const stored = this.#verified(shape, old, isRandom)
      const positions = stored.flatMap((value, at) => (value === row?.[at] ? [] : at))
      if (positions.length > 0) changes.push({ key, stored, row, positions })
    }
    this.#orphans.beforeChanges(shape, changes)
    for (const { key, row } of changes) if (!row) this.#rows.remove(shape, key)
    for (const { key, row, positions } of changes) {
      if (row && !this.#write(shape, row, () => this.#rows.update(shape, row, positions)))
        this.#rows.remove(shape, key)
    }
    for (const row of added.values()) this.#write(shape, row, () => this.#rows.insert(shape, row))
    this.#orphans.afterInserts(shape, added.values().toArray())
    return changes.length > 0 || added.size > 0
  }

  /** Call this after the last `replace`. It throws SQLite's error for a real duplicate. */
  finish(): void {
    for (const [shape, row] of this.#postponed) {
      this.#rows.insert(shape, row)
      this.#verified(shape, row, false)
    }
    this.#orphans.check()
  }

  /** Returns false if the row is postponed. */
  #write(shape: TableShape, row: Row, write: () => void): boolean {
    try {
      write()
    } catch (error) {
      if (!(error instanceof SqliteError) || !DUPLICATE_CODES.includes(error.code)) throw error
      this.#postponed.push([shape, row])
      return false
    }
    this.#verified(shape, row, false)
    return true
  }

  #verified(shape: TableShape, expected: Row, isRandom: boolean): Row {
    const [stored, another] = this.#rows.find(shape, keyOf(shape, expected))
    if (stored && !another && (isRandom || idOf(stored) === idOf(expected))) return stored
    throw replayFailed(`a row of table ${shape.name} could not be replayed`)
  }
}

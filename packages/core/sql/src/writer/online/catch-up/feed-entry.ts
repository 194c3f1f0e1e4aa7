// The entry of a long write in the change feed. It is written last, after those of the writes that were
// replayed, and has to describe what the write does to their rows.

import type { CaptureBuffer } from '@quorumlite/sqlite'
import { CHANGE_HEADER_BYTES, ChangeKind, foldName } from '@quorumlite/wire'
import { type CapturedTransaction, forEachRecord } from '../../../capture/change-parts.ts'
import { latin1 } from '../../row-cells.ts'
import type { PlannedTables } from '../plan/planned-tables.ts'
import type { Pair } from './changed-rows.ts'

/**
 * Other writes wait while the entry is written. If it is larger than this, it has a `reload` instead of
 * the rows of replayed and new tables.
 */
const BYTES_MAX = 4 * 1024 * 1024
const REPLAY_BYTES_MAX = 2 ** 30

/** Corrections can be collected before the write has committed, and so before its entry is known. */
export class FeedEntry {
  captured: CapturedTransaction | undefined
  /** The stored tables whose rows were replayed while the records could not be corrected. */
  readonly staleRoots: Set<number> = new Set()
  /** How often each record has to be added. A negative number removes it. */
  readonly #corrections = new Map<string, number>()

  /** Whether replays have to record their changes. They can only while the tables are the same. */
  get isCorrectable(): boolean {
    return this.captured?.schemaChanges.length === 0
  }

  /** Makes a buffer record changes in the same way as the write has. */
  prepare(buffer: CaptureBuffer): void {
    buffer.start()
    buffer.setLimit(REPLAY_BYTES_MAX)
    for (const { stored, columns } of this.captured!.tables)
      buffer.addTable(stored.name, columns, stored.rowid === 'own')
  }

  /** Takes the records of the write's statements on the old and on the new versions of some rows. */
  correct(records: Pair<Uint8Array>): void {
    for (const [side, bytes] of records.entries()) {
      forEachRecord(bytes, (_kind, _number, from, to) => {
        const record = latin1(bytes.subarray(from, to))
        const count = (this.#corrections.get(record) ?? 0) + (side === 0 ? -1 : 1)
        if (count === 0) this.#corrections.delete(record)
        else this.#corrections.set(record, count)
      })
    }
  }

  /** The entry, for a write beside which others have committed. */
  corrected(tables: PlannedTables): CapturedTransaction {
    const captured = this.captured!
    const records = captured.buffer.view()
    const corrections = new Map(this.#corrections)
    const kept: Uint8Array[] = []
    const stale = tables.sources.filter(({ root }) => this.staleRoots.has(root))
    const staleGroups = new Set(stale.map(({ planned }) => planned.group))
    /** The tables that consumers have to read again, by their names in lower case. */
    const reloaded = new Set<string>()
    for (const { name, group, source, isChanged } of tables.all) {
      const isRedundant =
        records.length > BYTES_MAX && (!source || (group.steps > 0 && !group.isLocked))
      if (name && isChanged && (isRedundant || staleGroups.has(group))) reloaded.add(foldName(name))
    }
    const isReloaded = (number: number): boolean => reloaded.has(captured.tables[number]!.id)
    forEachRecord(records, (kind, number, from, to) => {
      if (kind < ChangeKind.reload && isReloaded(number)) return
      const record = records.subarray(from, to)
      const count = corrections.size > 0 ? corrections.get(latin1(record)) : undefined
      if (count !== undefined && count < 0) corrections.set(latin1(record), count + 1)
      else kept.push(record)
    })
    for (const [text, count] of corrections) {
      const record = Buffer.from(text, 'latin1')
      const { id } = captured.tables[record.readUInt32LE(4)]!
      // The order of a table's records is certain only if they come from one statement.
      if (count < 0 || (tables.named(id)?.group.steps ?? 0) > 1) reloaded.add(id)
      for (let left = count; left > 0; left--) kept.push(record)
    }
    for (const number of captured.tables.keys()) {
      if (!isReloaded(number)) continue
      const mark = Buffer.alloc(CHANGE_HEADER_BYTES)
      mark.writeUInt32LE(ChangeKind.reload)
      mark.writeUInt32LE(number, 4)
      kept.push(mark)
    }
    const bytes = Buffer.concat(kept)
    return { ...captured, buffer: { view: () => bytes } }
  }
}

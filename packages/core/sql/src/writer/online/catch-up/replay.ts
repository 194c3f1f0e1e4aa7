// Brings a draft up to date. For a write W that works row by row,
//   W(database now) = W(database before) - W(old versions of the changed rows) + W(their new versions),
// so the write's own statements, run twice on a copy of the schema, tell what to remove and to add.

import { CaptureBuffer, type Connection, type EngineBase } from '@quorumlite/sqlite'
import { integerCell, splitCells } from '../../row-cells.ts'
import type { ChangedKeys } from '../../write-thread-messages.ts'
import { findIndexTriggers, replayWith, type Trigger } from '../plan/index-triggers.ts'
import type { PlannedTable, SourceTable } from '../plan/planned-tables.ts'
import { Rehearsal } from '../plan/rehearsal.ts'
import { isSchemaChange, type WritePlan } from '../plan/write-plan.ts'
import { replayFailed } from './replay-failed.ts'
import { readShape, type Row, StoredRows, type TableShape } from '../plan/stored-rows.ts'
import { ChangedRows, type Chunk, type Pair } from './changed-rows.ts'
import { copyCounters } from './copy-counters.ts'
import { DraftRows } from './draft-rows.ts'
import { FeedEntry } from './feed-entry.ts'
import { OrphanCheck } from './orphan-check.ts'

/** What the write makes of one version of the rows of a chunk. */
interface Outcome {
  readonly rows: Map<PlannedTable, Row[]>
  readonly records: Uint8Array
}

export class Replay {
  readonly feedEntry: FeedEntry = new FeedEntry()
  /** By the index of a text, the time at which it has run. */
  readonly timesMs: number[] = []
  /** By the index of a text, how many more rows it changes now. */
  readonly extraChanges: number[] = []
  readonly #engine: EngineBase
  readonly #copy: Connection
  /** By root page. */
  readonly #sourceShapes = new Map<number, TableShape>()
  #plan!: WritePlan
  #isComplete = false

  /** @param copy has the schema that the database has before the write, and no rows */
  constructor(engine: EngineBase, copy: Connection) {
    this.#engine = engine
    this.#copy = copy
  }

  /**
   * Replays the difference between two versions of the database, within a transaction of the draft.
   * Throws errors that `toStatementFailure` converts. The draft is useless then.
   *
   * @param isComplete whether the plan has all statements of the write
   */
  run(
    plan: WritePlan,
    versions: Pair<Connection>,
    keys: ChangedKeys,
    draft: Connection,
    isComplete: boolean,
  ): void {
    this.#plan = plan
    this.#isComplete = isComplete
    const { tables } = plan
    if (plan.isLost) throw replayFailed('its statements could not be followed')
    const shapes = new Map<PlannedTable, TableShape>()
    using before = new StoredRows(versions[0])
    using after = new StoredRows(versions[1])
    const sourceShape = (table: SourceTable): TableShape =>
      this.#sourceShapes.getOrInsertComputed(table.root, () => readShape(versions[0], table.name))
    const shapeOf = (table: PlannedTable): TableShape =>
      shapes.getOrInsertComputed(table, () => readShape(draft, table.name!, table.isRenumbered))
    const actions = plan.actions.filter(({ child }) => !child.group.isLocked)
    const changed = new ChangedRows([before, after], sourceShape, actions)
    const chunks = changed.chunks(this.#keysOf(keys, [before, after], sourceShape))
    const triggers = indexTriggers(
      draft,
      plan.indexesOf(({ name }) => name),
    )
    const replay = (): void => {
      using stored = new StoredRows(draft)
      const rows = new DraftRows(stored, new OrphanCheck(stored, tables, shapeOf))
      for (const chunk of chunks) {
        const [old, now] = ([0, 1] as const).map((side) =>
          this.#transform(chunk, side, sourceShape, shapeOf),
        ) as [Outcome, Outcome]
        if (this.feedEntry.isCorrectable) this.feedEntry.correct([old.records, now.records])
        for (const [table, removed] of old.rows) {
          const { group, source, isChanged } = table
          const pair = [removed, now.rows.get(table)!] as const
          rows.replace(shapeOf(table), pair, group.isRandom)
          // The feed tells the default of a new column, and that a new table has rows, only if it finds one.
          const isStale = group.steps > 0 || (isChanged && before.isEmpty(sourceShape(source!)))
          if (isStale && !this.feedEntry.isCorrectable) this.feedEntry.staleRoots.add(source!.root)
        }
      }
      rows.finish()
      if (tables.countersRoot) copyCounters(versions[1], draft, tables, shapeOf)
    }
    new CaptureBuffer(draft).trusting('schema', () => replayWith(draft, triggers, replay))
  }

  *#keysOf(
    keys: ChangedKeys,
    versions: Pair<StoredRows>,
    shapeOf: (table: SourceTable) => TableShape,
  ): Generator<[SourceTable, Row]> {
    const { tables, shadows } = this.#plan
    for (const table of tables.sources) {
      const changed = keys.get(table.root)
      if (!changed || shadows.has(table.planned)) continue
      const shape = shapeOf(table)
      if (shape.keyLength === 0) throw replayFailed(`the rows of table ${table.name} have no key`)
      if (changed === 'all') {
        for (const rows of versions) for (const key of rows.keys(shape)) yield [table, key]
        continue
      }
      for (const key of changed) {
        const isRowid = typeof key !== 'string'
        yield [table, isRowid ? [integerCell(key)] : splitCells(Buffer.from(key, 'latin1'))]
      }
    }
  }

  #transform(
    chunk: Chunk,
    side: 0 | 1,
    sourceShape: (table: SourceTable) => TableShape,
    shapeOf: (table: PlannedTable) => TableShape,
  ): Outcome {
    const plan = this.#plan
    const rowsOf = (source: SourceTable): Row[] =>
      [...chunk.get(source)!.values()].flatMap((pair) => (pair[side] ? [pair[side]] : []))
    const outputs = plan.tables.all.filter(
      ({ name, source }) => name && source && chunk.has(source),
    )
    const rows = new Map<PlannedTable, Row[]>()
    for (const table of outputs) if (!table.group.isMapped) rows.set(table, rowsOf(table.source!))
    const mapped = [...chunk.keys()].filter(({ planned }) => planned.group.isMapped)
    if (mapped.length === 0) return { rows, records: new Uint8Array(0) }

    const copy = this.#copy
    const buffer = new CaptureBuffer(copy)
    using stored = new StoredRows(copy)
    copy.begin()
    const triggers = indexTriggers(
      copy,
      plan.indexesOf(({ source }) => source?.name),
    )
    const load = (): void => {
      for (const source of mapped)
        for (const row of rowsOf(source)) stored.insert(sourceShape(source), row)
    }
    buffer.trusting('schema', () => replayWith(copy, triggers, load))
    const isCaptured = this.feedEntry.isCorrectable
    if (isCaptured) this.feedEntry.prepare(buffer)
    this.#runTexts(side === 0 ? -1 : 1)
    for (const table of outputs)
      if (table.group.isMapped) rows.set(table, stored.all(shapeOf(table)))
    const records = isCaptured ? buffer.view().slice() : new Uint8Array(0)
    buffer.stop()
    copy.resetRequestState()
    return { rows, records }
  }

  #runTexts(sign: 1 | -1): void {
    let steps: ReadonlyMap<number, PlannedTable>
    const rehearsal = new Rehearsal(this.#copy, this.#plan.options, {
      onStatement(statement, position, run) {
        if (isSchemaChange(statement) || steps.get(position)?.group.isLocked === false) run()
      },
    })
    for (const planned of this.#plan.texts) {
      const { text, index } = planned
      const nowMs = this.timesMs[index]
      steps = planned.steps
      const changes = this.#engine.withInputs({ nowMs }, () => rehearsal.run(text))
      this.extraChanges[index] = (this.extraChanges[index] ?? 0) + sign * changes
    }
    if (this.#isComplete && sign > 0) rehearsal.checkRebuilds()
  }
}

function indexTriggers(connection: Connection, indexes: readonly string[]): Trigger[] {
  const triggers = findIndexTriggers(connection, indexes)
  if (triggers) return triggers
  throw replayFailed(`the triggers of ${indexes.join(', ')} do not keep it in step with its table`)
}

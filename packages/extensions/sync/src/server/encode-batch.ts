// Turns a batch of the change feed into what devices get: the new values of the synced tables, and
// for each device the outcomes of its own mutations.

import type { Database, Row } from '@quorumlite/client'
import {
  type Change,
  type ChangeBatch,
  type ChangeSelection,
  InvalidText,
  readSchemaObjects,
  type ResetChange,
  type RowChange,
  rowidName,
  type SchemaChange,
  valueIdentity,
} from '@quorumlite/feed'
import { foldName, quoteName, type SqlValue, toHex } from '@quorumlite/wire'
import { SyncError, type SyncErrorCode } from '../api/sync-error.ts'
import type { DeviceChange, JsonValue, RowChanges } from '../protocol/messages.ts'
import { DEVICE_TABLE, type DeviceIdentity, REJECTED_TABLE, rowsOfDevice } from './sync-tables.ts'
import {
  alteredTable,
  type IsSynced,
  lackingFunction,
  toDeviceDefinition,
  visibleObjects,
} from './visible-schema.ts'

type Outcome = Extract<DeviceChange, { op: 'handled' | 'rejected' }>

export interface EncodedBatch {
  /** The cursor of the feed after this batch. */
  readonly cursor: string
  readonly consistent: boolean
  /** True if a device cannot follow this batch, for example because a synced table was rebuilt. */
  readonly needsSnapshot: boolean
  /** The changes for all devices, as JSON that is separated by commas. */
  readonly shared: string
  /** The changes for single devices, by `keyOf`. */
  readonly own: ReadonlyMap<string, readonly Outcome[]>
}

/** A batch ends after about this much JSON, so that a link which breaks often still carries some. */
const BATCH_CHARS = 4096

/** The same for all series of a device. */
export function keyOf({ user, device }: DeviceIdentity): string {
  return `${device.split('.')[0]} ${user}`
}

/** Encodes the batches of one database, which have to be lossless. */
export class BatchEncoder {
  readonly #db: Database
  readonly #tables: ReadonlySet<string>
  readonly #onError: (error: unknown) => void
  readonly #isSynced: IsSynced = (table) =>
    this.#tables.has(table) || this.#tables.has(foldName(table))

  /** @param tables the synced tables, in lower case */
  constructor(db: Database, tables: ReadonlySet<string>, onError: (error: unknown) => void) {
    this.#onError = onError
    this.#db = db
    this.#tables = tables
  }

  /** Whether devices need the changes of this table. */
  readonly #isNeeded: IsSynced = (table) =>
    this.#isSynced(table) || table === DEVICE_TABLE || table === REJECTED_TABLE

  /** Returns the part of the feed that devices need. A snapshot copies only the outcomes of `reader`. */
  select(reader: DeviceIdentity | undefined): ChangeSelection {
    return {
      has: this.#isNeeded,
      copies: (table) => (reader && !this.#isSynced(table) ? rowsOfDevice(reader) : undefined),
      limitBatch() {
        let chars = 0
        return (change) => {
          const isFirst = chars === 0
          return (chars += estimateChars(change)) <= BATCH_CHARS || isFirst
        }
      },
    }
  }

  async encode(
    batch: ChangeBatch,
    isSnapshot: boolean,
    signal: AbortSignal,
  ): Promise<EncodedBatch> {
    const { cursor, consistent, changes } = batch
    const own = new Map<string, Outcome[]>()
    if (changes.some((it) => this.#breaksCopy(it, isSnapshot)))
      return { cursor, consistent, needsSnapshot: true, shared: '', own }
    const shared: DeviceChange[] = []
    // The feed does not say to which table a dropped index or trigger belonged. So devices get the
    // current ones after any change of the schema, and nothing about the others.
    if (changes.some(({ op }) => op === 'schema'))
      shared.push(visibleObjects(await readSchemaObjects(this.#db), this.#isSynced))
    for (const change of changes) {
      if (change.op === 'reset') shared.push(...(await this.#encodeReset(change, signal)))
      else if (change.op === 'schema') shared.push(...this.#encodeAlter(change))
      else if (!this.#isSynced(change.table)) addOutcome(own, change)
      else if (change.op === 'reload') shared.push({ op: 'clear', table: change.table })
      else addRow(shared, change)
    }
    const text = JSON.stringify(shared).slice(1, -1)
    return { cursor, consistent, needsSnapshot: false, shared: text, own }
  }

  /** A snapshot has a reload for each table. Later ones go to a new file too, which bounds memory. */
  #breaksCopy(change: Change, isSnapshot: boolean): boolean {
    if (change.op === 'reload') return !isSnapshot && this.#isNeeded(change.table)
    if (change.op !== 'schema') return false
    return change.tables.some(
      ({ before, after }) =>
        [before, after].some((it) => it && this.#isNeeded(it.name)) &&
        (before?.name !== after?.name || change.sql === ''),
    )
  }

  async #encodeReset(
    { tables, schema }: ResetChange,
    signal: AbortSignal,
  ): Promise<DeviceChange[]> {
    const names = new Set(tables.map(({ name }) => name).filter(this.#isSynced))
    const definitions = schema.filter(({ type, name }) => type === 'table' && names.has(name))
    const statements = definitions.map(({ name, sql }) => {
      const statement = toDeviceDefinition(sql, this.#isSynced)
      const lacking = lackingFunction(statement)
      if (sql !== '' && !lacking) return statement
      const problem = lacking
        ? `calls ${lacking}(), which is not available on devices`
        : 'is not safe to run'
      const message = `table '${name}' cannot be synced because its definition ${problem}`
      const error = new SyncError('UPGRADE_REQUIRED', message)
      this.#onError(error)
      throw error
    })
    const counts = await Promise.all(
      [...names].map((it) =>
        this.#db.query<{ n: number }>(`select count(*) as n from ${quoteName(it)}`, [], { signal }),
      ),
    )
    const reset = {
      op: 'reset',
      tables: statements,
      totalRows: counts.reduce((sum, [row]) => sum + Number(row!.n), 0),
    } as const
    return [reset, visibleObjects(schema, this.#isSynced)]
  }

  #encodeAlter({ sql, tables }: SchemaChange): DeviceChange[] {
    const table = alteredTable(sql)
    if (table === undefined || !this.#isSynced(table)) return []
    return [{ op: 'alter', table, sql: toDeviceDefinition(sql, this.#isSynced, tables) }]
  }
}

function estimateChars(change: Change): number {
  let chars = 16
  for (const value of 'after' in change ? Object.values(change.after ?? {}) : [])
    chars +=
      typeof value === 'string'
        ? value.length
        : ArrayBuffer.isView(value)
          ? 2 * value.byteLength
          : 8
  return chars
}

function addOutcome(own: Map<string, Outcome[]>, change: Change): void {
  if (change.op !== 'insert' && change.op !== 'update') return
  const { table, before, after } = change
  const [, series = ''] = (after['device'] as string).split('.')
  let outcome: Outcome
  if (table === DEVICE_TABLE && before?.['last'] !== after['last'])
    outcome = { op: 'handled', series, last: Number(after['last']) }
  else if (table === REJECTED_TABLE) {
    const { first, number, code, message } = after as Row & { code: SyncErrorCode; message: string }
    outcome = {
      op: 'rejected',
      series,
      first: Number(first),
      number: Number(number),
      code,
      message,
    }
  } else return
  const key = keyOf(after as Row & DeviceIdentity)
  if (!own.get(key)?.push(outcome)) own.set(key, [outcome])
}

/** Adds a change of a row, to the last group if one statement can make both. */
function addRow(changes: DeviceChange[], change: RowChange): void {
  const { op, table, tableInfo, before, after, rowidBefore, rowidAfter } = change
  const columns: string[] = []
  const values: JsonValue[] = []
  // Devices keep the rowids of the server, so a table needs no primary key.
  if (after && rowidAfter !== rowidBefore) {
    columns.push(rowidName(tableInfo))
    values.push(toJsonValue(rowidAfter!))
  }
  for (const { name, generated } of after ? tableInfo.columns : []) {
    const value = after![name] as SqlValue
    if (generated || (before && isSame(before[name] as SqlValue, value))) continue
    columns.push(name)
    values.push(toJsonValue(value))
  }
  if (op === 'update' && columns.length === 0) return
  const { withoutRowid, primaryKey } = tableInfo
  const key = !before ? [] : withoutRowid ? primaryKey : [rowidName(tableInfo)]
  for (const name of key) values.push(toJsonValue(withoutRowid ? before![name]! : rowidBefore!))
  const last = changes.at(-1) as RowChanges | undefined
  if (last?.op === op && last.table === table && areEqual(last.columns, columns))
    (last.rows as JsonValue[][]).push(values)
  else changes.push({ op, table, columns, key, rows: [values] })
}

function isSame(a: SqlValue, b: SqlValue): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return Object.is(a, b)
  return valueIdentity(a) === valueIdentity(b)
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((it, i) => it === b[i])
}

/** Encodes a value of a lossless batch, in which each number is a REAL. */
function toJsonValue(value: SqlValue): JsonValue {
  if (value === null || typeof value === 'string') return value
  if (typeof value === 'bigint')
    return Number.isSafeInteger(Number(value)) ? Number(value) : { $integer: String(value) }
  if (typeof value === 'number') {
    if (Number.isFinite(value) && !Number.isInteger(value)) return value
    return { $real: Object.is(value, -0) ? '-0' : String(value) }
  }
  return value instanceof InvalidText ? { $text: toHex(value) } : { $blob: toHex(value) }
}

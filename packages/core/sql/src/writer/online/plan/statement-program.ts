// Reads what a statement uses from the program that SQLite compiles for it, which includes its views,
// triggers, defaults and foreign keys.

import type { Connection } from '@quorumlite/sqlite'
import { foldName, quoteName } from '@quorumlite/wire'
import { withQuotesOf } from '../../../execution/lineage/copy-statement.ts'
import { unlessInvalid } from '../../../execution/lineage/read-columns.ts'

export interface Program {
  /** The root pages of the tables and indexes in the main database that it reads or writes. */
  readonly roots: Set<number>
  readonly writtenRoots: Set<number>
  /** Virtual tables and table-valued functions. Undefined stands for one that is not a candidate. */
  readonly virtualTables: Set<string | undefined>
  readonly triggers: Set<string>
  readonly functions: Set<string>
  usesTemporaryTable: boolean
  aggregates: boolean
  /** Whether it opens sqlite_sequence for another purpose than AUTOINCREMENT. */
  usesCounters: boolean
}

const STEP_ROWS = 1_000
const TRIGGER_MARK = '-- TRIGGER '

/**
 * All names are in lower case.
 *
 * @param candidates the names of the virtual tables that have to be recognized
 * @param countersRoot the root page of sqlite_sequence
 * @throws SqliteError
 */
export function readProgram(
  connection: Connection,
  sql: string,
  candidates: readonly string[],
  countersRoot: number | undefined,
): Program {
  const program: Program = {
    roots: new Set(),
    writtenRoots: new Set(),
    virtualTables: new Set(),
    triggers: new Set(),
    functions: new Set(),
    usesTemporaryTable: false,
    aggregates: false,
    usesCounters: false,
  }
  const addresses = new Set<unknown>()
  // AUTOINCREMENT opens its table once to read it, and once to write it.
  let counterUses = 0
  const open = (root: number, database: number, isWritten: boolean): void => {
    if (database !== 0) return void (program.usesTemporaryTable = true)
    if (root === countersRoot) return void (counterUses += 1)
    program.roots.add(root)
    if (isWritten) program.writtenRoots.add(root)
  }
  for (const [opcode, p1, p2, p3, p4] of instructionsOf(connection, sql)) {
    if (opcode === 'OpenRead' || opcode === 'ReopenIdx') open(p2, p3, false)
    else if (opcode === 'OpenWrite') open(p2, p3, true)
    else if (opcode === 'Clear') open(p1, p2, true)
    else if (opcode === 'Rewind' && p3 === 1) counterUses -= 2
    else if (opcode === 'VOpen' || opcode === 'VUpdate') addresses.add(p4)
    else if (opcode === 'Count' || opcode.startsWith('Agg')) program.aggregates = true
    else if (opcode === 'Function' || opcode === 'PureFunc')
      program.functions.add(foldName(p4!.slice(0, p4!.lastIndexOf('('))))
    else if (opcode === 'Init' && p4?.startsWith(TRIGGER_MARK))
      program.triggers.add(foldName(p4.slice(TRIGGER_MARK.length)))
  }
  program.usesCounters = counterUses > 0
  // An instruction identifies a virtual table only by its address.
  for (const name of candidates) {
    if (addresses.size === 0) break
    const query = `SELECT 1 FROM ${quoteName(name)}`
    const opening = unlessInvalid(() => [...instructionsOf(connection, query)])
    if (opening?.some(([opcode, , , , address]) => opcode === 'VOpen' && addresses.delete(address)))
      program.virtualTables.add(name)
  }
  if (addresses.size > 0) program.virtualTables.add(undefined)
  return program
}

type Instruction = [opcode: string, p1: number, p2: number, p3: number, p4: string | null]

function* instructionsOf(connection: Connection, sql: string): Generator<Instruction> {
  using statement = connection.prepare(withQuotesOf(sql, `EXPLAIN ${sql}`)).statement!
  statement.bind(statement.parameterNames.map(() => null))
  for (let isDone = false; !isDone;) {
    const { rows, done } = statement.step(STEP_ROWS, { integers: 'number' })
    for (const row of rows) yield row.slice(1, 6) as Instruction
    isDone = done
  }
}

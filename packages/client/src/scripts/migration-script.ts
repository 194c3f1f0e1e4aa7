// Turns the text of a migration, as it was written for another tool, into the statements of one batch.
import {
  BATCH_STATEMENTS_MAX,
  firstTokens,
  firstWords,
  parsePragma,
  SQL_TEXT_BYTES_MAX,
} from '@quorumlite/wire'
import { parseSettingChange } from './handle-settings.ts'
import { endsTransaction, splitStatements } from './statement-splitter.ts'

/** One or several statements, and where they are in the script. */
export interface ScriptPart {
  readonly sql: string
  /** The offsets of the first words of the first and the last statement. */
  readonly first: number
  readonly last: number
}

export interface MigrationScript {
  /** They fit into a batch, with the record of the migration. */
  readonly parts: readonly ScriptPart[]
  /** VACUUM cannot run in a transaction, so it is not among the parts. */
  readonly hasVacuum: boolean
}

interface ScriptStatement extends ScriptPart {
  readonly verb: string
}

/** The rest of a batch is for the record, and for parts that their size has ended early. */
const PARTS_MAX = BATCH_STATEMENTS_MAX - 512
/** A statement may end with a comment. */
const SEPARATOR = '\n;'

/** @param migrations how many share the batch */
export function parseMigration(script: string, migrations: number): MigrationScript {
  const statements: ScriptStatement[] = []
  let hasVacuum = false
  let end = 0
  for (const { text: sql, verb } of splitStatements(script)) {
    const offset = script.indexOf(sql, end)
    end = offset + sql.length
    const first = offset + (firstTokens(sql, 1)[0]?.start ?? 0)
    if (verb === 'vacuum' && /^vacuum( main)?$/.test(firstWords(sql, 3))) hasVacuum = true
    // The node has its own check. This one would fail for a mismatch that was there before.
    else if (verb !== 'pragma' || parsePragma(sql)?.name !== 'foreign_key_check') {
      statements.push({ sql, verb, first, last: first })
    }
  }
  return {
    parts: pack(completeBlocks(withoutIgnoredPragmas(statements)), PARTS_MAX / migrations),
    hasVacuum,
  }
}

/**
 * SQLite ignores `PRAGMA foreign_keys` after BEGIN, and a node does not. If the file has chosen a
 * value before its BEGIN, that one holds. Otherwise its runner may have had either, and the pragma
 * tells which.
 */
function withoutIgnoredPragmas(statements: readonly ScriptStatement[]): ScriptStatement[] {
  let isInBlock = false
  let hasChosen = false
  return statements.filter(({ sql, verb }) => {
    if (verb === 'begin') isInBlock = true
    else if (endsTransaction(sql, verb)) isInBlock = false
    if (verb !== 'pragma' || parseSettingChange(sql)?.name !== 'foreign_keys') return true
    hasChosen ||= !isInBlock
    return !isInBlock || !hasChosen
  })
}

/**
 * Adds the BEGIN and COMMIT that a file leaves to its runner. It may use savepoints without BEGIN,
 * or leave the runner's transaction with COMMIT, and open another one at its end. Any other BEGIN
 * without COMMIT stays an error: the file may have been cut off.
 */
function completeBlocks(statements: readonly ScriptStatement[]): ScriptPart[] {
  const parts: ScriptPart[] = []
  const add = (sql: string, beside: ScriptPart): number => parts.push({ ...beside, sql })
  let block: 'none' | 'own' | 'added' = 'none'
  let expectsRunner = false
  for (const statement of statements) {
    const { sql, verb } = statement
    const commits = verb === 'commit' || verb === 'end'
    if (verb === 'begin') {
      if (block === 'added') add('COMMIT', statement)
      block = 'own'
    } else if (block === 'none' && (commits || verb === 'savepoint')) {
      add('BEGIN', statement)
      block = 'added'
    }
    expectsRunner ||= commits && block === 'added'
    if (endsTransaction(sql, verb)) block = 'none'
    parts.push(statement)
  }
  if (block === 'added' || (block === 'own' && expectsRunner)) add('COMMIT', parts.at(-1)!)
  return parts
}

/** Joins as few statements as possible, because an error names only the part that has failed. */
function pack(statements: readonly ScriptPart[], partsMax: number): ScriptPart[] {
  const countMax = Math.ceil(statements.length / partsMax)
  const parts: ScriptPart[] = []
  let count = countMax
  let bytes = 0
  for (const statement of statements) {
    const size = Buffer.byteLength(statement.sql) + SEPARATOR.length
    if (count === countMax || bytes + size > SQL_TEXT_BYTES_MAX) {
      parts.push(statement)
      count = bytes = 0
    } else {
      const { sql, first } = parts.pop()!
      parts.push({ sql: sql + SEPARATOR + statement.sql, first, last: statement.last })
    }
    count++
    bytes += size
  }
  return parts
}

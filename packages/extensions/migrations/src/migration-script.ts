// Turns the text of a migration, as it was written for another tool, into the statements of one
// batch.
import { type ParsedSql, parseScript } from '@quorumlite/client/internal'
import {
  allowingQuotedStrings,
  BATCH_STATEMENTS_MAX,
  firstTokens,
  parsePragma,
  SQL_TEXT_BYTES_MAX,
} from '@quorumlite/wire'

/** One or several statements, and where they are in the script. */
export interface ScriptPart {
  readonly sql: string
  /** The offsets in the script at which the first and the last statement of the part begin. */
  readonly first: number
  readonly last: number
}

export interface MigrationScript {
  /**
   * The statements, grouped into few enough parts to fit into one batch with the record of the
   * migration.
   */
  readonly parts: readonly ScriptPart[]
  /**
   * Whether the script has a VACUUM. That cannot run in a transaction, so it is not among the
   * parts.
   */
  readonly hasVacuum: boolean
}

type ScriptStatement = ScriptPart & ParsedSql

/**
 * The number of parts to aim for. The rest of the batch is reserved for the record of the
 * migration, and for extra parts that result when a part reaches the size limit.
 */
const PARTS_MAX = BATCH_STATEMENTS_MAX - 512
/**
 * Separates statements within a part. The newline is needed because a statement may end with a `--`
 * comment.
 */
const SEPARATOR = '\n;'

/**
 * Splits a migration into the parts of a batch. `migrations` is the number of migrations that share
 * the batch.
 */
export function parseMigration(
  {
    sql: script,
    doubleQuotedStrings,
  }: { readonly sql: string; readonly doubleQuotedStrings?: boolean },
  migrations: number,
): MigrationScript {
  const statements: ScriptStatement[] = []
  let hasVacuum = false
  let end = 0
  for (const parsed of parseScript(script)) {
    const { sql, verb } = parsed
    const offset = script.indexOf(sql, end)
    end = offset + sql.length
    const first = offset + (firstTokens(sql, 1)[0]?.start ?? 0)
    if (verb === 'vacuum') hasVacuum = true
    // `PRAGMA foreign_key_check` is dropped, because the node does its own check. The pragma would
    // fail for a foreign key mismatch that existed before the migration.
    else if (verb !== 'pragma' || parsePragma(sql)?.name !== 'foreign_key_check') {
      const isMarked =
        doubleQuotedStrings && verb !== 'pragma' && /^(read|write)$/.test(parsed.kind)
      statements.push({
        ...parsed,
        sql: isMarked ? allowingQuotedStrings(sql) : sql,
        first,
        last: first,
      })
    }
  }
  return {
    parts: pack(completeBlocks(withoutIgnoredPragmas(statements)), PARTS_MAX / migrations),
    hasVacuum,
  }
}

/**
 * Removes the `PRAGMA foreign_keys` statements that SQLite would ignore because they follow BEGIN;
 * a node would apply them. They are removed only if the file has set a value outside a transaction.
 * Otherwise the file's original migration tool may have run with either value, and the pragma shows
 * which one the author expected.
 */
function withoutIgnoredPragmas(statements: readonly ScriptStatement[]): ScriptStatement[] {
  let isInBlock = false
  let hasChosen = false
  return statements.filter((parsed) => {
    if (parsed.kind === 'begin') isInBlock = true
    else if (parsed.kind === 'commit' || parsed.kind === 'rollback') isInBlock = false
    if (parsed.kind !== 'setting' || parsed.name !== 'foreign_keys') return true
    hasChosen ||= !isInBlock
    return !isInBlock || !hasChosen
  })
}

/**
 * Adds the BEGIN and COMMIT statements that a file expects its migration tool to supply. Such a
 * file may use savepoints without BEGIN, or may COMMIT the tool's transaction and open another one
 * at its end. Any other BEGIN without COMMIT stays an error, because the file may have been cut
 * off.
 */
function completeBlocks(statements: readonly ScriptStatement[]): ScriptPart[] {
  const parts: ScriptPart[] = []
  const add = (sql: string, beside: ScriptPart): number => parts.push({ ...beside, sql })
  let block: 'none' | 'own' | 'added' = 'none'
  let expectsRunner = false
  for (const statement of statements) {
    const { kind } = statement
    if (kind === 'begin') {
      if (block === 'added') add('COMMIT', statement)
      block = 'own'
    } else if (block === 'none' && (kind === 'commit' || kind === 'savepoint')) {
      add('BEGIN', statement)
      block = 'added'
    }
    expectsRunner ||= kind === 'commit' && block === 'added'
    if (kind === 'commit' || kind === 'rollback') block = 'none'
    parts.push(statement)
  }
  if (block === 'added' || (block === 'own' && expectsRunner)) add('COMMIT', parts.at(-1)!)
  return parts
}

/**
 * Joins statements into about `partsMax` parts. Each part gets as few statements as possible,
 * because an error names only the part that has failed.
 */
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

import type { Database, OperationOptions, StatementInput } from '@quorumlite/client'
import { mayBeCommitted, MIGRATION_LABELS, MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import {
  encodeMigrationLabels,
  FOREIGN_KEYS_UNSET,
  isDoubleQuotedString,
  type MigrationLabel,
  type NodeOverride,
  overridesPragma,
  QuorumliteError,
  shortenMessage,
  SKIPPED_ACTION,
} from '@quorumlite/wire'
import { END_DROP_CHECK, mayDrop, notingDrops, startDropCheck } from './drop-check.ts'
import { expandAlterColumn } from './expand-alter-column.ts'
import { type MigrationScript, parseMigration, type ScriptPart } from './migration-script.ts'
import { adviseFor, passOverride } from './overrides.ts'

export interface Migration {
  /** The name of the migration, for example `001-create-accounts.sql`. */
  readonly name: string
  /** Statements, separated by semicolons. */
  readonly sql: string
}

export interface PendingMigration extends Migration {
  /**
   * The statements that record the migration as applied. One of them must violate a constraint if
   * the migration is recorded already.
   */
  readonly inserts: readonly StatementInput[]
  readonly doubleQuotedStrings?: boolean
  /**
   * A newer migration that is already applied. If set, the migration must not drop or rebuild an
   * existing table or column.
   */
  readonly overtakenBy?: string | undefined
  /** The names that other late migrations have freed by a rename. It must not give one to a table. */
  readonly freedNames?: readonly string[]
  readonly nodeOverrides?: readonly NodeOverride[]
  /** The value of `foreign_keys` with which an override lets the migration begin. */
  readonly foreignKeys?: boolean | undefined
}

/** A statement of a batch, and what it does for its migration. */
interface Step {
  readonly migration: PendingMigration
  readonly statement: StatementInput
  readonly role: 'setup' | 'record' | 'script' | 'checkedScript' | 'dropCheck'
  readonly part?: ScriptPart
}

const SQLITE_CONSTRAINT = 19
/** The errors of the checks before a commit that a later migration can resolve. */
const REPAIRABLE = /^(foreign key|rebuilding table)/i
/**
 * Restores the settings with which a node begins a migration. It runs between the migrations of one
 * batch.
 */
const INITIAL_SETTINGS = `${FOREIGN_KEYS_UNSET}; PRAGMA defer_foreign_keys = ON;
  PRAGMA legacy_alter_table = OFF; PRAGMA recursive_triggers = OFF`
/**
 * This statement ends the batch, because a node refuses a batch that ends with a PRAGMA setting.
 */
const LAST_STATEMENT = 'SELECT 1'
const SHARED_MIGRATIONS_MAX = 64
const SMALL_DATABASE_PAGES = 8_192
/** What these words stand for lasts until the end of the transaction, or has to follow it. */
const NEEDS_OWN_TRANSACTION = /\b(temp|temporary|writable_schema|quorumlite_overrides|vacuum)\b/i

/**
 * Runs the first of the pending migrations and records it, as one batch. The record is inserted
 * first: if several processes try at once, one succeeds, and the others fail before the migration
 * starts. There is no lock that a crashed process could keep.
 *
 * Foreign keys are off at first, and DROP TABLE never changes the rows of other tables. A violation
 * that was not there before is never committed, and neither is a rebuild that loses something. If
 * later migrations repair that, they become part of the batch. VACUUM runs after the commit.
 *
 * @param createTable creates the tables of the records if they do not exist
 * @returns how many migrations were applied; 0 if the first one was recorded already
 * @throws QuorumliteError the errors of any write; those of a statement name the migration and the
 * line
 */
export async function applyMigration(
  db: Database,
  createTable: string,
  pending: readonly PendingMigration[],
  { timeoutMs = MIGRATION_TIMEOUT_MS, signal }: OperationOptions = {},
): Promise<number> {
  const call = { timeoutMs, ...(signal && { signal }) }
  const first = pending[0]!
  let firstFailure: QuorumliteError | undefined
  // Each attempt runs twice as many migrations, so that the work of all attempts stays proportional
  // to that of the last one.
  for (let count = 1; ; count *= 2) {
    const group = pending.slice(0, count)
    const scripts = group.map((migration) => parseMigration(migration, group.length))
    const steps = toSteps(createTable, group, scripts)
    try {
      await runSteps(db, steps, call)
    } catch (error) {
      if (!(error instanceof QuorumliteError) || 'outcome' in error.details) throw error
      const { statementIndex = -1, sqliteCode = 0 } = error.details
      const step = steps[statementIndex]
      if ((sqliteCode & 0xff) === SQLITE_CONSTRAINT) {
        if (step?.role === 'record' && step.migration === first) return 0
        if (step?.role === 'dropCheck') throw lateDrop(step.migration, error.message)
      }
      const failed = step?.migration === first ? step.part : undefined
      const where = failed ? locate(first.sql, failed) : ''
      const cause = statementIndex < 0 ? withForeignKeyOverrides(error, first) : error
      firstFailure ??= explained(first, `failed${where}`, cause)
      const failedCheck = statementIndex < 0 && REPAIRABLE.test(error.message)
      if (failedCheck && count < pending.length) continue
      throw firstFailure
    }
    const withVacuum = group.find((_, i) => scripts[i]!.hasVacuum)
    if (withVacuum) await vacuum(db, withVacuum, call)
    return group.length
  }
}

/**
 * Runs up to `count` of the pending migrations in one transaction, which saves a commit for each.
 * Only a small database qualifies, because its migrations are quick, and so cheap to repeat.
 *
 * @returns how many migrations were applied. If 0, nothing has changed, and `applyMigration` has to
 * run them, which reports any error
 * @throws QuorumliteError if the migrations may have been committed
 */
export async function applyTogether(
  db: Database,
  createTable: string,
  pending: readonly PendingMigration[],
  count: number,
  { timeoutMs = MIGRATION_TIMEOUT_MS, signal }: OperationOptions = {},
): Promise<number> {
  const call = { timeoutMs, ...(signal && { signal }) }
  const group = pending.slice(0, Math.min(count, SHARED_MIGRATIONS_MAX))
  const alone = group.findIndex(({ sql }) => NEEDS_OWN_TRANSACTION.test(sql))
  if (alone >= 0) group.length = alone
  if (group.length < 2) return 0
  try {
    const [size] = await db.query('PRAGMA page_count', [], call)
    if (Number(size!['page_count']) > SMALL_DATABASE_PAGES) return 0
    const scripts = group.map((migration) => parseMigration(migration, group.length))
    await runSteps(db, toSteps(createTable, group, scripts), call)
    return group.length
  } catch (error) {
    if (!(error instanceof QuorumliteError) || mayBeCommitted(error)) throw error
    return 0
  }
}

function toSteps(
  createTable: string,
  group: readonly PendingMigration[],
  scripts: readonly MigrationScript[],
): Step[] {
  return group.flatMap((migration, i) => {
    const step = (role: Step['role'], statement: StatementInput): Step => ({
      migration,
      role,
      statement,
    })
    const { parts } = scripts[i]!
    const { overtakenBy, freedNames = [], nodeOverrides = [], foreignKeys } = migration
    const isChecked =
      overtakenBy !== undefined && (freedNames.length > 0 || parts.some(({ sql }) => mayDrop(sql)))
    const override = (list: readonly NodeOverride[]): Step[] =>
      nodeOverrides.length > 0 ? [step('setup', overridesPragma(list))] : []
    return [
      step('setup', i === 0 ? createTable : INITIAL_SETTINGS),
      ...migration.inserts.map((insert) => step('record', insert)),
      ...(foreignKeys === undefined ? [] : [step('setup', `PRAGMA foreign_keys = ${foreignKeys}`)]),
      ...(isChecked ? [step('setup', startDropCheck(freedNames))] : []),
      ...override(nodeOverrides),
      ...parts.map((part) => ({ ...step(isChecked ? 'checkedScript' : 'script', part.sql), part })),
      ...override([]),
      ...(isChecked ? [step('dropCheck', END_DROP_CHECK)] : []),
    ]
  })
}

async function runSteps(
  db: Database,
  steps: readonly Step[],
  call: OperationOptions,
): Promise<void> {
  // ALTER COLUMN is expanded first, so that the check sees the statements that really run.
  const expanded = await expandAlterColumn(
    db,
    steps.map(({ statement }) => statement),
    call,
  )
  const statements = expanded.map((it, i) =>
    steps[i]!.role === 'checkedScript' && typeof it === 'string' ? notingDrops(it) : it,
  )
  const labels = encodeMigrationLabels(labelsOf(steps))
  const options = { ...call, foreignKeysOff: true, migration: true, [MIGRATION_LABELS]: labels }
  await db.batch([...statements, LAST_STATEMENT], options)
}

/** Tells `activity` which statements of the batch belong to which migration. */
function labelsOf(steps: readonly Step[]): MigrationLabel[] {
  const own = steps.flatMap(({ migration, part }, index) => (part ? [{ migration, index }] : []))
  return Array.from(
    Map.groupBy(own, ({ migration }) => migration),
    ([{ name }, parts]) => ({ name, first: parts[0]!.index, count: parts.length }),
  )
}

function lateDrop(migration: PendingMigration, loss: string): QuorumliteError {
  const message = `migration ${migration.name} would drop or rebuild ${loss}, but the newer migration ${migration.overtakenBy} is already applied`
  const hint = `If no database has applied it, update it for the current schema and make it the newest migration. If it loses nothing that newer migrations added, ${passOverride(migration, 'allow-drop')}.`
  return new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}

/** Adds the overrides to the hint of a failed commit, if they may settle it. */
function withForeignKeyOverrides(error: QuorumliteError, migration: Migration): QuorumliteError {
  const { code, message, details } = error
  if (code !== 'CONSTRAINT_FOREIGNKEY' && !message.startsWith(SKIPPED_ACTION)) return error
  const [on, off] = (['foreign-keys-on', 'foreign-keys-off'] as const).map((override) =>
    passOverride(migration, override),
  )
  // No setting lets a migration leave an orphan.
  const otherwise = code === 'CONSTRAINT_FOREIGNKEY' ? '' : `, or ${off} to begin it with them off`
  const hint = `${error.hint} If the migration cannot be edited, ${on} to begin it with foreign keys on${otherwise}.`
  return new QuorumliteError(code, message, { cause: error, hint, details })
}

async function vacuum(
  db: Database,
  migration: Migration,
  options: OperationOptions,
): Promise<void> {
  try {
    await db.execute('VACUUM', [], options)
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
    throw explained(migration, 'was applied, but its VACUUM failed', error)
  }
}

function explained(migration: Migration, what: string, cause: QuorumliteError): QuorumliteError {
  const { code, retryable } = cause
  // A refusal lists everything that its override would accept.
  const message = code === 'STATEMENT_REFUSED' ? cause.message : shortenMessage(cause.message)
  const hint = isDoubleQuotedString(message)
    ? 'Write strings in single quotes. If the migration cannot be changed, set `doubleQuotedStrings` (--double-quoted-strings).'
    : cause.hint && adviseFor(migration, cause.hint)
  const { statementIndex: _index, ...details } = cause.details
  return new QuorumliteError(code, `migration ${migration.name} ${what}: ${message}`, {
    cause,
    hint,
    retryable,
    details,
  })
}

function locate(script: string, { first, last }: ScriptPart): string {
  const [from, to] = [first, last].map((offset) => script.slice(0, offset).split('\n').length)
  return from === to ? ` at line ${from}` : ` in lines ${from} to ${to}`
}

import { isPromise } from 'node:util/types'
import type { Client, OperationOptions } from '@quorumlite/client'
import { MIGRATION_TIMEOUT_MS, requireAllDatabases, listForJob } from '@quorumlite/client/internal'
import { checkOptions, DATABASES_RULE, OptionError, QuorumliteError, rule } from '@quorumlite/wire'
import { applyToCopy, isCopyOfDryRun, type TableRows } from './dry-run.ts'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { applyMissing, type MigrateResult, upTo } from './migrate.ts'
import { type MigrationOverrides, OVERRIDES_RULE } from './overrides.ts'

/**
 * Options for `migrateAll`. `timeoutMs` applies to each migration in each database, and defaults to
 * one hour.
 */
export interface MigrateAllOptions extends OperationOptions {
  /**
   * The databases to migrate, as a list of names or a predicate on the name. There is no default,
   * because a copy that you keep for a rollback cannot be told apart from a tenant's database.
   */
  readonly databases: readonly string[] | ((name: string) => boolean)
  /** The number of databases to migrate concurrently (per cluster, in a fleet). Default: 4. */
  readonly concurrency?: number
  /** Skips the remaining databases once this many have failed. Default: no limit. */
  readonly stopAfterFailures?: number
  /** Same as the `baseline` option of `migrate`. */
  readonly baseline?: string
  /** Same as the `overrides` option of `migrate`. */
  readonly overrides?: MigrationOverrides
  /** Same as the `migrationsTable` option of `migrate`. */
  readonly migrationsTable?: string
  /** Same as the `doubleQuotedStrings` option of `migrate`. */
  readonly doubleQuotedStrings?: boolean
  /** Migrates a copy of each database and then drops the copy, like `dryRunMigrations`. */
  readonly dryRun?: boolean
  /** Called each time a database finishes, fails, or is found to have been dropped. */
  readonly onProgress?: (progress: MigrateAllProgress) => void
}

export interface MigrateAllProgress {
  /** The number of databases that are done or have failed, including this one. */
  readonly done: number
  /** The number of selected databases. It increases if databases are created during the run. */
  readonly total: number
  /** The result for this database, or undefined if it was dropped during the run. */
  readonly outcome: MigratedDatabase | FailedDatabase | undefined
}

export interface MigratedDatabase extends MigrateResult {
  readonly database: string
  /** The row counts of the tables. Set only in a dry run. */
  readonly tables?: readonly TableRows[]
}

export interface FailedDatabase {
  /**
   * The database name, or a pattern such as `c2/*` for all databases in a cluster that did not
   * respond.
   */
  readonly database: string
  /** The migrations that this call applied before the failure. They are not rolled back. */
  readonly applied: readonly string[]
  readonly error: QuorumliteError
}

/** The result of `migrateAll`. Each list is sorted by database name. */
export interface MigrateAllResult {
  /**
   * The databases that are now up to date. `applied` is empty if a database had no pending
   * migrations.
   */
  readonly migrated: readonly MigratedDatabase[]
  readonly failed: readonly FailedDatabase[]
  /** The databases that were skipped because of `stopAfterFailures`. */
  readonly skipped: readonly string[]
}

export const CONCURRENCY = 4

const OPTIONS_RULE = rule.object<MigrateAllOptions>({
  databases: DATABASES_RULE,
  concurrency: rule.integer(1, 256),
  stopAfterFailures: rule.integer(1),
  baseline: rule.text,
  overrides: OVERRIDES_RULE,
  migrationsTable: rule.text,
  doubleQuotedStrings: rule.boolean,
  dryRun: rule.boolean,
  onProgress: rule.callback,
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/**
 * Runs `migrate` on many databases, a few at a time. A failure in one database does not stop the
 * others, so check `failed` in the result.
 *
 * Each database has its own migration history. You can therefore call this function again to resume
 * an interrupted run, and all of a service's processes can call it concurrently. Databases created
 * during the run are also migrated, because they may have been copied from a database that had not
 * been migrated yet.
 *
 * In a fleet, a cluster that is down is listed in `failed` and the other clusters are still
 * migrated, so that your service can start without it.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if the migration source itself is invalid;
 * INVALID_ARGUMENT; ABORTED, CLOSED; any error from `Client.databases`, such as TIMEOUT if the
 * cluster is down
 * @example
 * const { failed } = await migrateAll(client, './migrations', {
 *   databases: (name) => name.startsWith('tenant-'),
 * })
 * for (const { database, error } of failed) console.error(`${database}: ${error.message}`)
 */
export async function migrateAll(
  client: Client,
  source: MigrationSource,
  options: MigrateAllOptions,
): Promise<MigrateAllResult> {
  if (typeof client?.databases !== 'function') {
    const hint =
      'Pass the result of connect(), or the `client` property of the object returned by open().'
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'migrateAll requires a client as its first argument',
      { hint },
    )
  }
  checkOptions(options ?? {}, OPTIONS_RULE)
  if (options?.databases === undefined) {
    const hint =
      "Pass a list of names or a predicate, such as (name) => name.startsWith('tenant-'). Leave out any copies that you keep for a rollback."
    throw new QuorumliteError('INVALID_ARGUMENT', 'migrateAll requires the `databases` option', {
      hint,
    })
  }
  const { concurrency = CONCURRENCY, stopAfterFailures = Infinity } = options
  const migrations = await loadMigrations(source, options.overrides)
  if (options.baseline !== undefined) upTo(options.baseline, migrations)

  const outcomes = new Map<string, MigratedDatabase | FailedDatabase>()
  const seen = new Set<string>()
  const queues = new Map<string | undefined, string[]>()
  const errors: unknown[] = []
  const unreachable = new Map<string, QuorumliteError>()
  let done = 0
  let failures = 0

  const mayContinue = (): boolean => failures < stopAfterFailures && errors.length === 0
  async function work(cluster: string | undefined, waiting: string[]): Promise<void> {
    while (waiting.length > 0 && mayContinue() && !unreachable.has(cluster!)) {
      const name = waiting.shift()!
      const outcome = await migrateOne(client, name, migrations, options)
      if (outcome) outcomes.set(name, outcome)
      if (outcome && 'error' in outcome) failures++
      options.onProgress?.({ done: ++done, total: seen.size, outcome })
      // This throws if the cluster is down. Otherwise each database would wait for its own time
      // limit.
      if (outcome && 'error' in outcome && mayBeOutage(outcome.error))
        await listForJob(client, {
          isSelected: () => false,
          unreachable,
          signal: options.signal,
        })
    }
  }

  while (mayContinue()) {
    queues.clear()
    for (const { id, name, cluster } of await select(client, options, unreachable)) {
      if (seen.has(id)) continue
      if (!queues.has(cluster)) queues.set(cluster, [])
      queues.get(cluster)!.push(name)
      seen.add(id)
    }
    // The databases are listed again until no new one appears, even after a pass that has applied
    // nothing: a database may have been copied from its template before another process migrated
    // that.
    if (queues.size === 0) break
    // All workers end before an error is thrown, so that nothing runs after the call.
    await Promise.all(
      [...queues].flatMap((queue) =>
        Array.from({ length: concurrency }, () => work(...queue).catch((e) => errors.push(e))),
      ),
    )
    if (errors.length > 0) throw errors[0]
  }

  for (const [cluster, error] of unreachable)
    outcomes.set(`${cluster}/*`, { database: `${cluster}/*`, applied: [], error })
  const sorted = [...outcomes.keys()].toSorted().map((name) => outcomes.get(name)!)
  return {
    migrated: sorted.filter((it) => 'version' in it),
    failed: sorted.filter((it) => 'error' in it),
    skipped: [...queues.values()].flat().toSorted(),
  }
}

/**
 * Lists the selected databases. Each has an id, which tells it from an earlier database of the same
 * name.
 */
async function select(
  client: Client,
  { databases, signal }: MigrateAllOptions,
  unreachable: Map<string, QuorumliteError>,
): Promise<{ id: string; name: string; cluster?: string }[]> {
  if (typeof databases !== 'function') return databases.map((name) => ({ id: name, name }))
  requireAllDatabases(client, 'migrateAll')
  const isSelected = (name: string): boolean => {
    const answer: unknown = !isCopyOfDryRun(name) && databases(name)
    // Any promise would count as true, and so select all databases, including `main`.
    if (isPromise(answer)) throw new OptionError('databases', 'must not be an async function')
    return Boolean(answer)
  }
  const all = await listForJob(client, { isSelected, unreachable, signal })
  return all
    .filter(({ name }) => isSelected(name))
    .map((it) => ({ ...it, id: `${it.name}/${it.identity ?? it.id}` }))
}

async function migrateOne(
  client: Client,
  database: string,
  migrations: readonly LoadedMigration[],
  all: MigrateAllOptions,
): Promise<MigratedDatabase | FailedDatabase | undefined> {
  const { databases, baseline, migrationsTable, doubleQuotedStrings, dryRun } = all
  const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = all
  const db = client.database(database)
  const call = { timeoutMs, ...(signal && { signal }) }
  const applied: string[] = []
  try {
    const options = {
      ...call,
      ...(baseline !== undefined && { baseline }),
      ...(migrationsTable && { migrationsTable }),
      ...(doubleQuotedStrings && { doubleQuotedStrings }),
      onApplied: (name: string) => void applied.push(name),
    }
    const result = dryRun
      ? await applyToCopy(client, database, migrations, options)
      : await applyMissing(db, migrations, options)
    return { database, ...result }
  } catch (error) {
    if (!(error instanceof QuorumliteError) || signal?.aborted || error.code === 'CLOSED')
      throw error
    if (error.code === 'DATABASE_NOT_FOUND' && !Array.isArray(databases)) return undefined
    return { database, applied, error }
  }
}

function mayBeOutage({ code, retryable }: QuorumliteError): boolean {
  return retryable || code === 'OUTCOME_UNKNOWN'
}

import { isPromise } from 'node:util/types'
import type { Client, OperationOptions } from '@quorumlite/client'
import { MIGRATION_TIMEOUT_MS, requireAllDatabases, listForJob } from '@quorumlite/client/internal'
import { checkOptions, DATABASES_RULE, OptionError, QuorumliteError, rule } from '@quorumlite/wire'
import { applyToCopy, isCopyOfDryRun, type TableRows } from './dry-run.ts'
import { type LoadedMigration, loadMigrations, type MigrationSource } from './load-migrations.ts'
import { applyMissing, type MigrateResult, upTo } from './migrate.ts'

/** `timeoutMs` applies to each migration of each database. Default: one hour. */
export interface MigrateAllOptions extends OperationOptions {
  /**
   * The databases to migrate: their names, or a function that tests each name. Default: all that
   * the client has a role for, which includes `main` and copies that were kept from before a
   * migration.
   */
  readonly databases?: readonly string[] | ((name: string) => boolean)
  /** How many databases are migrated at a time, in each cluster of a fleet. Default: 4. */
  readonly concurrency?: number
  /** No further database is begun when this many have failed. Default: no limit. */
  readonly stopAfterFailures?: number
  /**
   * The same as the option `baseline` of `migrate`. It is ignored for a database without tables,
   * which gets all migrations.
   */
  readonly baseline?: string
  /** The same as the option `migrationsTable` of `migrate`. */
  readonly migrationsTable?: string
  /** Migrates a copy of each database, and drops it, as `dryRunMigrations` does. */
  readonly dryRun?: boolean
  /** Called when a database is done, has failed, or was dropped meanwhile. */
  readonly onProgress?: (progress: MigrateAllProgress) => void
}

export interface MigrateAllProgress {
  /** The number of databases that are done or have failed, including this one. */
  readonly done: number
  /** The number of selected databases. It grows if databases are created meanwhile. */
  readonly total: number
  /** The result for this database, or undefined if it was dropped meanwhile. */
  readonly outcome: MigratedDatabase | FailedDatabase | undefined
}

export interface MigratedDatabase extends MigrateResult {
  readonly database: string
  /** The row counts of the tables. Set only in a dry run. */
  readonly tables?: readonly TableRows[]
}

export interface FailedDatabase {
  /** The name of the database, or `c2/*` for all databases of a cluster that has not answered. */
  readonly database: string
  /** The migrations that this call has applied before the one that failed. They stay applied. */
  readonly applied: readonly string[]
  readonly error: QuorumliteError
}

/** Each list is sorted by name. */
export interface MigrateAllResult {
  /**
   * The databases that have all migrations now. `applied` is empty for those that had them already.
   */
  readonly migrated: readonly MigratedDatabase[]
  readonly failed: readonly FailedDatabase[]
  /** The databases that were not begun, because of `stopAfterFailures`. */
  readonly skipped: readonly string[]
}

export const CONCURRENCY = 4

const OPTIONS_RULE = rule.object<MigrateAllOptions>({
  databases: DATABASES_RULE,
  concurrency: rule.integer(1, 256),
  stopAfterFailures: rule.integer(1),
  baseline: rule.text,
  migrationsTable: rule.text,
  dryRun: rule.boolean,
  onProgress: rule.callback,
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/**
 * Runs `migrate` on many databases, a few at a time. One that fails stops no other: look at
 * `failed`.
 *
 * Each database records its own migrations. So another call continues where this one was stopped,
 * and all processes of a service may call it at once. Databases that are created meanwhile are
 * migrated too, since they may be copies of one that was not migrated yet. In a fleet, a cluster that
 * is down is listed in `failed`, and the others are migrated, so that a service can start without it.
 *
 * @throws QuorumliteError INVALID_MIGRATIONS if the source is wrong for any database; ABORTED,
 *   CLOSED; the errors of `Client.databases`, such as TIMEOUT if the cluster is down
 * @example
 * const { failed } = await migrateAll(client, './migrations', {
 *   databases: (name) => name.startsWith('tenant-'),
 * })
 * for (const { database, error } of failed) console.error(`${database}: ${error.message}`)
 */
export async function migrateAll(
  client: Client,
  source: MigrationSource,
  options: MigrateAllOptions = {},
): Promise<MigrateAllResult> {
  if (typeof client?.databases !== 'function') {
    const hint = 'Pass the result of connect(), or `client` of the result of open().'
    throw new QuorumliteError('INVALID_ARGUMENT', 'migrateAll needs a client', { hint })
  }
  checkOptions(options, OPTIONS_RULE)
  const { concurrency = CONCURRENCY, stopAfterFailures = Infinity } = options
  const migrations = await loadMigrations(source)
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
  { databases = () => true, signal }: MigrateAllOptions,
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
  const { databases, baseline, migrationsTable, dryRun } = all
  const { timeoutMs = MIGRATION_TIMEOUT_MS, signal } = all
  const db = client.database(database)
  const call = { timeoutMs, ...(signal && { signal }) }
  const applied: string[] = []
  try {
    const hasBaseline = baseline !== undefined && (await db.query(FIND_TABLE, [], call)).length > 0
    const options = {
      ...call,
      ...(hasBaseline && { baseline }),
      ...(migrationsTable && { migrationsTable }),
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

const FIND_TABLE =
  "select 1 from sqlite_schema where type = 'table' and name not glob 'sqlite_*' and name <> 'quorumlite_lease' limit 1"

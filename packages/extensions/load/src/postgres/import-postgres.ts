// The steps of an import. This module loads the PostgreSQL driver and parser.

import type { Client, OperationOptions } from '@quorumlite/client'
import { loadParser } from '@quorumlite/load/vendor/postgres'
import { COLUMN_TYPES_VERSION, QuorumliteError, requireClusterVersion } from '@quorumlite/wire'
import type {
  PostgresLoadOptions,
  PostgresLoadResult,
  PostgresPlan,
  PostgresPlanOptions,
} from './options.ts'
import { type Plan, planImport, schemaOf } from './plan/plan-import.ts'
import { Divergence } from './plan/planning.ts'
import { refuseLosses } from './plan/report.ts'
import { type Catalog, readCatalog } from './source/catalog.ts'
import { Snapshot } from './source/snapshot.ts'
import { buildImage, type Image } from './transfer/build-image.ts'

export function planOnly(url: string, options: PostgresPlanOptions): Promise<PostgresPlan> {
  return withSource(url, options, async (snapshot, catalog) => {
    const plan = await planImport(snapshot, catalog, options.casts ?? {}, new Map())
    return { schema: schemaOf(plan), findings: plan.findings }
  })
}

export async function importPostgres(
  client: Client,
  database: string,
  url: string,
  options: PostgresLoadOptions,
): Promise<PostgresLoadResult> {
  const { replace = false, signal, onProgress } = options
  const call = signal ? { signal } : {}
  const exists = (await client.databases(call)).some(({ name }) => name === database)
  if (exists && !replace) await requireEmpty(client, database, call)
  await requireColumnTypes(client, call)
  const { plan, file, rowCounts } = await withSource(url, options, (snapshot, catalog) =>
    copy(snapshot, catalog, options),
  )
  await client.importDatabase(database, file, {
    ...call,
    replace,
    onProgress: ({ phase, bytes }) => onProgress?.({ phase, bytes, bytesTotal: file.size }),
  })
  const tables = plan.tables.map(({ name, source }, i) => ({
    name,
    source: `${source.schema}.${source.name}`,
    rows: rowCounts[i]!,
  }))
  return { schema: schemaOf(plan), findings: plan.findings, tables, bytes: file.size }
}

/** An older node would compare the imported decimals and times as text. */
async function requireColumnTypes(client: Client, call: OperationOptions): Promise<void> {
  const status = await client.status(client.leaderId ?? client.members[0]!.nodeId, call)
  const clusterVersion = status.clusterVersion?.current ?? 0
  requireClusterVersion({ clusterVersion }, COLUMN_TYPES_VERSION, 'an import from PostgreSQL')
}

/** Fails before the copy, rather than after it. The import checks this again when it commits. */
async function requireEmpty(
  client: Client,
  database: string,
  call: OperationOptions,
): Promise<void> {
  const db = client.database(database)
  const objects = await db.query(
    "SELECT 1 FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' LIMIT 1",
    [],
    call,
  )
  if (objects.length === 0) return
  throw new QuorumliteError('DATABASE_EXISTS', `database '${database}' already contains tables`, {
    hint: 'Load into a different database, or overwrite this one with the `replace` option (--replace).',
  })
}

async function withSource<T>(
  url: string,
  options: PostgresPlanOptions,
  work: (snapshot: Snapshot, catalog: Catalog) => Promise<T>,
): Promise<T> {
  const { signal } = options
  try {
    await loadParser()
    await using snapshot = await Snapshot.open(url, signal)
    return await work(snapshot, await readCatalog(snapshot, options))
  } catch (error) {
    if (!signal?.aborted) throw error
    throw new QuorumliteError('ABORTED', 'the import was aborted', { cause: signal.reason })
  }
}

/** Starts again, in the same snapshot, whenever the data shows that a translation does not work. */
async function copy(
  snapshot: Snapshot,
  catalog: Catalog,
  options: PostgresLoadOptions,
): Promise<Image & { plan: Plan }> {
  const divergences = new Map<string, string>()
  for (;;) {
    const plan = await planImport(snapshot, catalog, options.casts ?? {}, divergences)
    refuseLosses(plan.findings, options)
    try {
      const image = await buildImage(snapshot, plan, catalog.isUtf8, (phase, table, rows) => {
        options.signal?.throwIfAborted()
        options.onProgress?.({ phase, table, rows })
      })
      return { ...image, plan }
    } catch (error) {
      if (!(error instanceof Divergence) || divergences.has(error.id)) throw error
      divergences.set(error.id, error.message)
    }
  }
}

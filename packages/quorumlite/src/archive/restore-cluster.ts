import type {
  ArchivedCluster,
  ArchivedState,
  AutomaticRestore,
  ReadClusterOptions,
} from '@quorumlite/archive'
import type { Page, StoredDatabase } from '@quorumlite/client'
import { type Seed, seedDirectory } from '@quorumlite/node'
import { createEngine, type Engine } from '@quorumlite/sqlite'
import {
  checkOption,
  DIRECTORY_DATABASE,
  NO_IDENTITY,
  PAGE_BYTES,
  QuorumliteError,
  rule,
  toFileError,
  type TokenDescription,
} from '@quorumlite/wire'

export interface RestoreClusterOptions extends ReadClusterOptions {
  /** The data directory for the first node. It must not already contain node data. */
  readonly dataDir: string
  /** If true, principals and their grants are not restored. */
  readonly withoutPrincipals?: boolean | undefined
  /**
   * If true, the tokens in the restored state are valid in the new cluster, including any that were
   * later revoked. By default, the new cluster accepts none of the original cluster's tokens.
   */
  readonly keepTokens?: boolean | undefined
  /**
   * If true, a cluster that was part of a fleet is restored as a standalone cluster, which serves
   * its databases without consulting the other clusters. It must not be reachable by the fleet's
   * clients.
   */
  readonly withoutFleet?: boolean | undefined
}

/** The result of `restoreCluster`. `clusterId` and `timeline` refer to the original cluster. */
export interface RestoredCluster extends ArchivedState {
  /**
   * Set if the permissions are those of this earlier position, because the archive does not say how
   * they have changed since. Release 0.8 and earlier recorded such changes a few seconds late.
   */
  readonly permissionsAsOf?: Pick<ArchivedState, 'index' | 'timeMs'>
  /** The new cluster's ID, in hexadecimal. */
  readonly newClusterId: string
  readonly databases: readonly StoredDatabase[]
  /** The tokens in the restored state, whether or not they were kept. */
  readonly tokens: readonly TokenDescription[]
  /** The corrupt objects that the restore worked around. The requested state was still restored. */
  readonly damaged: readonly string[]
}

/**
 * Implements `Archive.restoreCluster`. `automatic` and `clusterVersion` are given if a starting node
 * restores its own directory.
 */
export async function restoreCluster(
  read: (options: ReadClusterOptions) => Promise<ArchivedCluster>,
  { dataDir, withoutPrincipals, keepTokens, withoutFleet, ...options }: RestoreClusterOptions,
  automatic?: AutomaticRestore,
  clusterVersion?: number,
): Promise<RestoredCluster> {
  checkOption('dataDir', dataDir, rule.required(rule.path))
  checkOption('withoutPrincipals', withoutPrincipals, rule.boolean)
  checkOption('keepTokens', keepTokens, rule.boolean)
  checkOption('withoutFleet', withoutFleet, rule.boolean)
  if (withoutPrincipals && keepTokens)
    throw new QuorumliteError('INVALID_ARGUMENT', 'tokens cannot be kept without their principals')
  // Each database is first rebuilt in a scratch file, and then stored in the data directory. Each
  // of the two steps counts as half of the progress.
  const done = { rebuilt: 0, stored: 0 }
  let bytesTotal = 0
  const advance = (step: keyof typeof done, ratio: number): void => {
    done[step] = Math.max(done[step], Math.min(ratio || 0, 1))
    const bytes = Math.floor((bytesTotal * (Math.max(done.rebuilt, done.stored) + done.stored)) / 2)
    if (bytesTotal > 0) options.onProgress?.({ phase: 'restoring', bytes, bytesTotal })
  }
  await using source = await read({
    ...options,
    onProgress: (progress) => advance('rebuilt', progress.bytes / progress.bytesTotal),
  })
  const { index, timeMs, timeline, clusterId, timelineId, databases } = source
  bytesTotal = databases.reduce((sum, { pageCount }) => sum + pageCount * PAGE_BYTES, 0)
  using engine = await createEngine()
  const seed = toSeed(source, engine, { withoutPrincipals, keepTokens, withoutFleet })
  const newClusterId = await seedDirectory(dataDir, seed, {
    clusterVersion,
    isAtStart: automatic !== undefined,
    beforeCommit: async (id) => automatic?.link(source, id),
    signal: options.signal,
    onProgress: ({ pages, pagesTotal }) => advance('stored', pages / pagesTotal),
  }).catch((cause: unknown) => {
    throw toFileError(dataDir, cause)
  })
  const tokens = source.tokens.map(({ id, principal, createdAtMs, expiresAtMs }) => {
    return { id, principal, createdAtMs, expiresAtMs }
  })
  const state = { index, timeMs, timeline, clusterId, timelineId }
  const permissionsAsOf = !withoutPrincipals && source.permissionsAsOf
  const restored = { ...state, newClusterId, databases, tokens, damaged: source.damaged }
  return permissionsAsOf ? { ...restored, permissionsAsOf } : restored
}

/** Returns the content with which the restored cluster begins. */
export function toSeed(
  source: ArchivedCluster,
  engine: Engine,
  { withoutPrincipals, keepTokens, withoutFleet }: Omit<RestoreClusterOptions, 'dataDir'>,
): Seed {
  const { index, clusterId, databases } = source
  return {
    originalClusterId: Buffer.from(clusterId, 'hex'),
    appliedIndex: index,
    databases: databases.map(({ id, name, pageCount, checksum, family, pagesMax, placement }) => {
      const content = { pageCount, checksum, family, pagesMax, sequence: 0, createdIndex: index }
      return { id, name, ...content, ...(placement && { placement }) }
    }),
    isInFleet: !withoutFleet && isInFleet(databases),
    databasePagesMax: source.databasePagesMax,
    policy: source.policy,
    principals: withoutPrincipals ? [] : source.principals,
    tokens: keepTokens ? source.tokens : [],
    readPages: (id) => withUsableHeader(source.readPages(id), engine),
  }
}

export function isInFleet(databases: readonly StoredDatabase[]): boolean {
  return databases.some(
    ({ name, placement }) =>
      (placement && placement.identity !== NO_IDENTITY) || name === DIRECTORY_DATABASE,
  )
}

/**
 * Passes the pages through, after checking that the page store accepts the first one. Otherwise the
 * restore would succeed, but the node could not open the database.
 */
async function* withUsableHeader(
  batches: AsyncIterable<readonly Page[]>,
  engine: Engine,
): AsyncGenerator<readonly Page[]> {
  let isFirst = true
  for await (const pages of batches) {
    if (isFirst) checkFirstPage(pages[0]!, engine)
    isFirst = false
    yield pages
  }
}

function checkFirstPage({ pgno, data }: Page, engine: Engine): void {
  try {
    using store = engine.createStore('restore')
    const writer = store.restore()
    if (pgno === 1) writer.put(1, data)
    writer.finish(1)
  } catch (cause) {
    const message = `cannot restore a database because its first page is missing or invalid: ${(cause as Error).message}`
    throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { cause })
  }
}

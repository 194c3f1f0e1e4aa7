// The drain is the last step of an archiver that is stopped: it waits until the store has all
// acknowledged writes. It decides that by reading the store, so the result is also right if another
// archiver has written them, or if this one cannot run because the cluster has no leader any more.

import type { Catalog, Client, PageStreamOptions } from '@quorumlite/client'
import type { Clock } from '@quorumlite/runtime'
import { isSameTimeline, type LogPosition, QuorumliteError } from '@quorumlite/wire'
import { isDamage } from '../api/archive-error.ts'
import { describeMoment } from '../api/parse-time.ts'
import type { ArchiveCatalog, CatalogEntry } from '../objects/catalog.ts'
import type { Layout } from '../objects/object-layout.ts'
import { checkFilesExist } from '../read/check-catalog.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import type { ArchiveEnd } from '../lineage/heartbeat.ts'
import { collect, mapAhead, pause, type Condition } from '../waiting.ts'
import type { LogWriter } from './segment-log-writer.ts'
import { findShortfall } from './missing-changes.ts'
import { choosePrefix } from './history-divergence.ts'
import type { Rounds } from './catalog-rounds.ts'
import { momentOf, probeCluster } from './timeline-context.ts'
import { databasesAfter } from './background-verifier.ts'

export interface DrainPlan {
  /** How long the drain may take. With 0, nothing is uploaded or checked. */
  readonly drainMs: number
  /**
   * Chooses the state that the archive has to reach. Default: all that the cluster has
   * acknowledged.
   */
  readonly source?: PageStreamOptions | undefined
  /** The archive also has to reach this position, even if `source` is behind it. */
  readonly minimum?: LogPosition | undefined
  /**
   * Set if the other nodes may be stopping, too. The drain then waits for no round that the last
   * commits do not need, since a round cannot end without a leader.
   */
  readonly mayLoseLeader?: boolean
  /**
   * If set, stopping fails for every unresolved fork, not only if the cluster has outlived its
   * successor. A short job may exit before the fork has appeared in its status or log.
   */
  readonly reportsAnyFork?: boolean
  /** Called once the store is known to have all commits. */
  readonly onComplete?: (end: ArchiveEnd) => void
}

/** The archiver that is being drained. */
export interface Drained {
  readonly client: Client
  readonly store: ObjectStore
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Notified whenever the archiver makes progress. */
  readonly changes: Condition
  /** Undefined while the archiver has not chosen its prefix. */
  readonly writers: () => Writers | undefined
  /** Returns the error that currently keeps the archiver from writing, if any. */
  readonly error: () => QuorumliteError | undefined
  /** Work to run in the remaining time, once the archive is known to be complete. */
  readonly finish: () => Promise<void>
}

export interface Writers {
  readonly layout: Layout
  readonly log: LogWriter
  readonly rounds: Rounds
}

/** How often the store is rechecked, even if this archiver has made no progress. */
const RECHECK_MS = 500
/**
 * The drain checks that the files of this many databases exist. The background verifier covers the
 * others.
 */
const DATABASES_CHECKED_MAX = 16

/** @throws QuorumliteError ARCHIVE_INCOMPLETE, which says what the archive lacks */
export async function drain(archiver: Drained, plan: DrainPlan): Promise<void> {
  const { drainMs } = plan
  if (drainMs === 0) return
  const attempt = new Drain(archiver)
  const done = attempt.run(plan).catch((cause: unknown) => attempt.fail(cause))
  const timeout = pause(drainMs, archiver.clock, archiver.signal)
  await Promise.race([done, timeout])
  if (!attempt.isComplete) attempt.fail()
}

class Drain {
  /** Whether the archive has been found to lack nothing. */
  isComplete = false
  readonly #archiver: Drained
  /**
   * What the archive lacks, for the error message. It completes the sentence "the archive at URL
   * ...".
   */
  #lack = 'may be missing the last commits because the cluster did not respond'
  #readError: QuorumliteError | undefined

  constructor(archiver: Drained) {
    this.#archiver = archiver
  }

  async run(plan: DrainPlan): Promise<void> {
    const { mayLoseLeader, onComplete } = plan
    const { store, signal, changes, writers, error } = this.#archiver
    // The commits that the log writer has received are uploaded even if the cluster no longer
    // answers.
    writers()?.log.expediteFlush()
    const present = await this.#findTarget(plan)
    const { index } = present.position
    const end = writers()?.log.end
    const after = end ? `after ${describeMoment(end)} and ` : ''
    this.#lack = `may be missing the commits ${after}up to ${describeMoment(momentOf(present))}`
    const isWritten = (): boolean => {
      const { log, rounds } = writers() ?? {}
      log?.want(index)
      return !!log && log.end.index >= index && !rounds!.isBridging && !rounds!.isRequested
    }
    if (writers()) await changes.until(isWritten, RECHECK_MS)
    for (;;) {
      const wasWritten = isWritten()
      try {
        const layout = writers()?.layout ?? (await choosePrefix(store, { present }, new Set()))
        const known = writers()?.rounds.catalog?.index ?? 0
        const { lack, needsRound, catalog, endIndex } = await findShortfall(layout, present, known)
        this.#readError = undefined
        if (lack === undefined && (await this.#hasFiles(layout, catalog!))) {
          onComplete?.({ timeline: layout.id, index: endIndex! })
          break
        }
        if (lack !== undefined) this.#lack = lack
        if (needsRound) writers()?.rounds.request()
      } catch (cause) {
        if (!(cause instanceof QuorumliteError) || signal.aborted) throw cause
        this.#readError = cause
        if (isDamage(cause)) this.#repair(cause)
        else if (!cause.retryable) throw cause
      }
      // Waiting does not help against wrong credentials.
      if (error()?.code === 'ARCHIVE_REFUSED') this.fail()
      await changes.until(() => !wasWritten && isWritten(), RECHECK_MS)
    }
    this.isComplete = true
    // A requested round may still finish, because only a round replaces aged snapshots. An archiver
    // that runs only briefly would otherwise never replace them.
    if (!mayLoseLeader) await changes.until(() => !writers()?.rounds.isRequested || !!error())
    await this.#archiver.finish()
  }

  fail(cause: unknown = this.#archiver.error() ?? this.#readError): never {
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    const message = `the archive at ${this.#archiver.store.urlOf('')} ${this.#lack}${why}`
    throw new QuorumliteError('ARCHIVE_INCOMPLETE', message, cause ? { cause } : {})
  }

  /**
   * A session read alone is not enough. It accepts any checkpoint that has reached its position,
   * and that checkpoint may lack the later writes of other clients.
   */
  async #findTarget({ source, minimum }: DrainPlan): Promise<Catalog> {
    const { client, signal } = this.#archiver
    const present = await probeCluster(client, { ...source, signal })
    const { position } = present
    if (!minimum || (isSameTimeline(position, minimum) && position.index >= minimum.index))
      return present
    return probeCluster(client, { ...source, consistency: 'session', position: minimum, signal })
  }

  async #hasFiles(layout: Layout, catalog: ArchiveCatalog): Promise<boolean> {
    const { databases, index } = catalog
    const firstId = databases[index % databases.length]?.id ?? 0
    const check = (entry: CatalogEntry): Promise<boolean> =>
      checkFilesExist(layout, catalog, entry).then(
        () => true,
        (cause: unknown) => {
          if (!isDamage(cause)) throw cause
          this.#lack = `has no restorable backup of database '${entry.name}' in its latest state`
          this.#readError = cause
          this.#repair(cause, entry)
          return false
        },
      )
    const entries = databasesAfter(catalog, firstId, DATABASES_CHECKED_MAX)
    return (await collect(mapAhead(entries, layout.store.concurrency, check))).every(Boolean)
  }

  #repair(...damage: Parameters<Rounds['repair']>): void {
    const rounds = this.#archiver.writers()?.rounds
    // While the archiver is bridging, the running round may be about to replace the damaged object
    // anyway.
    if (rounds && !rounds.isBridging) rounds.repair(...damage)
  }
}

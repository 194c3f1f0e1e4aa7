import { AbortScope, systemClock, type Clock } from '@quorumlite/runtime'
import { checkOption, checkOptions, type OptionRule, rule } from '@quorumlite/wire'
import type { Archive } from './api/archive.ts'
import type { StoreOptions } from './api/options.ts'
import type { ArchivedState, ArchivedTimeline, VerifyResult } from './api/results.ts'
import { RULES } from './check-options.ts'
import { checkKeys } from './encryption/check-keys.ts'
import { type ClusterStores, findOrigin, openStores, withTimeline } from './fleet/index.ts'
import { isBackupV1 } from './old-formats/is-backup-v1.ts'
import { packTimeline } from './packing.ts'
import { readCluster } from './read/read-cluster.ts'
import { restoreFile } from './read/restore-file.ts'
import { restoreInto } from './read/restore-into.ts'
import {
  locate,
  describeTimeline,
  openTimelines,
  requireOneTimeline,
  requireTimelines,
} from './read/select-timeline.ts'
import { verifyArchive } from './read/verify-archive.ts'
import { pruneTimeline } from './retention.ts'
import { manualPeriod } from './retention-period.ts'
import { openStore } from './open-store.ts'
import { Lineage } from './lineage/lineage.ts'
import { chooseHistory } from './lineage/link-history.ts'
import { deleteRotatingKeys } from './lineage/rotating-key.ts'

/**
 * Opens the archive at `url`, which is the URL that the archiver writes to. Checks that the archive
 * can be listed and that `keys` matches it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE;
 * ARCHIVE_WRONG_KEYS
 * @example
 * const archive = await openArchive('s3://backups/shop')
 * await archive.restoreFile('main', 'before.db', { at: new Date('2026-11-02T14:05:00Z') })
 */
export async function openArchive(url: string, options: StoreOptions = {}): Promise<Archive> {
  checkOptions(options, RULES.open)
  const clock = options.clock ?? systemClock

  /**
   * Validates the options of one method call, and runs `work` with stores of its own. Read-ahead
   * requests that are still running are aborted when the call ends.
   */
  async function call<Given extends { readonly signal?: AbortSignal | undefined }, Result>(
    given: Given,
    optionsRule: OptionRule,
    work: (
      stores: ClusterStores,
      all: Given & { clock: Clock; signal: AbortSignal },
    ) => Promise<Result>,
  ): Promise<Result> {
    checkOptions(given, optionsRule)
    using scope = new AbortScope(given.signal)
    const { signal } = scope
    // These calls write no segments, so they also work on a store without conditional writes.
    const settings = { ...options, singleArchiver: true }
    return await work(await openAll(settings, signal), { ...given, clock, signal })
  }

  using opening = new AbortScope()
  const first = openStore(url, { ...options, isPatient: true }, opening.signal)
  const oldFormat = (await isBackupV1(first)) && (await import('./old-formats/backup-v1.ts'))
  const openAll = async (settings: StoreOptions, signal: AbortSignal): Promise<ClusterStores> =>
    oldFormat
      ? [{ store: await oldFormat.openBackupV1(openStore(url, settings, signal)) }]
      : await openStores(url, settings, signal)
  await checkKeys(first)
  return {
    url,
    list: (given = {}) =>
      call(given, RULES.list, async (stores) => {
        const timelines: ArchivedTimeline[] = []
        for (const { store, ...cluster } of stores) {
          const lineage = await Lineage.read(store)
          const readers = await openTimelines(store, given.timeline, lineage)
          for (const each of await Promise.all(readers.map(describeTimeline)))
            timelines.push({ ...cluster, ...each, isLatest: !lineage.hasEnded(each) })
        }
        return timelines
      }),
    restoreFile: (name, path, given = {}) =>
      call(given, RULES.restoreFile, async (stores, all) => {
        const { store, timeline = all.timeline } = await findOrigin(
          stores,
          name,
          all,
          clock.wallMs(),
        )
        return restoreFile(store, name, path, { ...all, timeline })
      }),
    restoreInto: (client, name, given = {}) =>
      call(given, RULES.restoreInto, async (stores, all) =>
        restoreInto(await findOrigin(stores, name, all, clock.wallMs()), client, name, all),
      ),
    async readCluster(given = {}) {
      checkOptions(given, RULES.readCluster)
      const { signal, abort } = new AbortScope(given.signal)
      try {
        const [store] = await withTimeline(await openAll(options, signal), given.timeline)
        const { reader, target } = await locate(store!, given, clock.wallMs())
        return await readCluster(reader, target, { ...given, clock, signal }, abort)
      } catch (error) {
        abort()
        throw error
      }
    },
    verify: (given = {}) =>
      call(given, RULES.verify, async (stores, all) => {
        const results: VerifyResult[] = []
        for (const store of await withTimeline(stores, all.timeline))
          results.push(await verifyArchive(store, all))
        const totals = results.reduce((a, b) => ({
          timelines: a.timelines + b.timelines,
          objects: a.objects + b.objects,
          bytes: a.bytes + b.bytes,
          databases: a.databases + b.databases,
          keys: [...new Set([...a.keys, ...b.keys])].toSorted(),
        }))
        // The other clusters of a fleet are below the URL of its home.
        const warnings = (await stores[0].store.findWarnings?.()) ?? []
        return { ...totals, ...(warnings.length > 0 && { warnings }) }
      }),
    prune: (given) =>
      call(given, RULES.prune, async (stores, { keepMs, timeline, dryRun = false }) => {
        const period = manualPeriod(clock.wallMs(), keepMs)
        let objects = 0
        const oldest: ArchivedState[] = []
        for (const store of await withTimeline(stores, timeline)) {
          const layouts = (await requireTimelines(store, timeline)).map((it) => it.layout)
          const lineage = timeline ? undefined : await Lineage.read(store)
          // A history that another one follows is pruned together with that one.
          const links = layouts.flatMap((layout) => lineage?.linksOf(layout) ?? [])
          const followed = new Set(links.map((it) => it.kind === 'follows' && it.predecessor))
          for (const layout of layouts.filter(({ id }) => !followed.has(id))) {
            const pruned = await pruneTimeline(layout, period, { lineage, isDryRun: dryRun })
            objects += pruned.objects
            oldest.push(...pruned.oldest)
          }
          for (const layout of dryRun ? [] : layouts) await packTimeline(layout)
          // Nodes whose credentials cannot delete leave these behind.
          if (!dryRun && store.kind === 's3') await deleteRotatingKeys(store)
        }
        return { objects, oldest }
      }),
    choose: (timeline, given = {}) =>
      call(given, RULES.choose, async (stores) => {
        checkOption('timeline', timeline, rule.required(rule.text))
        const [store = stores[0].store] = await withTimeline(stores, timeline)
        const { layout } = await requireOneTimeline(store, timeline)
        return { timeline: layout.id, replaced: await chooseHistory(layout) }
      }),
  }
}

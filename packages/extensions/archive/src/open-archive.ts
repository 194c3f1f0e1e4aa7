import { AbortScope, systemClock, type Clock } from '@quorumlite/runtime'
import { checkOptions, type OptionRule, parseDuration } from '@quorumlite/wire'
import type { Archive } from './api/archive.ts'
import type { StoreOptions } from './api/options.ts'
import type { ArchivedState, ArchivedTimeline, VerifyResult } from './api/results.ts'
import { RULES } from './check-options.ts'
import { checkKeys } from './encryption/check-keys.ts'
import { type ClusterStore, findOrigin, openStores, withTimeline } from './fleet-stores.ts'
import { packTimeline } from './packing.ts'
import { readCluster } from './read/read-cluster.ts'
import { restoreFile } from './read/restore-file.ts'
import { restoreInto } from './read/restore-into.ts'
import {
  locate,
  describeTimeline,
  openTimelines,
  requireTimelines,
} from './read/select-timeline.ts'
import { verifyArchive } from './read/verify-archive.ts'
import { MANUAL_JUMP_MS_MIN, pruneTimeline } from './retention.ts'
import { openStore } from './stores/open-store.ts'

/**
 * Opens the archive at `url`, as it was given to the archiver, and checks that it can be listed,
 * and that `keys` fits it.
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
    rule: OptionRule,
    work: (
      stores: [ClusterStore, ...ClusterStore[]],
      all: Given & { clock: Clock; signal: AbortSignal },
    ) => Promise<Result>,
  ): Promise<Result> {
    checkOptions(given, rule)
    using scope = new AbortScope(given.signal)
    const { signal } = scope
    return await work(await openStores(url, options, signal), { ...given, clock, signal })
  }

  using opening = new AbortScope()
  const first = openStore(url, options, opening.signal)
  for await (const _ of first.list('')) break
  await checkKeys(first)
  return {
    url,
    list: (given = {}) =>
      call(given, RULES.list, async (stores) => {
        const timelines: ArchivedTimeline[] = []
        for (const { store, ...cluster } of stores) {
          const readers = await openTimelines(store, given.timeline)
          for (const each of await Promise.all(readers.map(describeTimeline)))
            timelines.push({ ...cluster, ...each })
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
        const [store] = await withTimeline(await openStores(url, options, signal), given.timeline)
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
        return results.reduce((a, b) => ({
          timelines: a.timelines + b.timelines,
          objects: a.objects + b.objects,
          bytes: a.bytes + b.bytes,
          databases: a.databases + b.databases,
          keys: [...new Set([...a.keys, ...b.keys])].toSorted(),
        }))
      }),
    prune: (given) =>
      call(given, RULES.prune, async (stores, { keep, timeline, dryRun = false }) => {
        const period = {
          nowMs: clock.wallMs(),
          keepMs: parseDuration(keep),
          jumpMsMin: MANUAL_JUMP_MS_MIN,
        }
        let objects = 0
        const oldest: ArchivedState[] = []
        const readers = (await withTimeline(stores, timeline)).map((it) =>
          requireTimelines(it, timeline),
        )
        for (const { layout } of (await Promise.all(readers)).flat()) {
          const pruned = await pruneTimeline(layout, period, dryRun)
          if (!dryRun) await packTimeline(layout)
          objects += pruned.objects
          if (pruned.oldest) oldest.push(layout.stateAt(pruned.oldest))
        }
        return { objects, oldest }
      }),
  }
}

// A claim is the right to begin the next history at a URL. It is a heartbeat with a number, and only
// the one with the highest number counts. A node replaces it by creating the next number, which the
// store lets only one node do.

import { systemClock } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import { NODES_PREFIX } from '../objects/object-layout.ts'
import { hex, numbersOf } from '../objects/object-names.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import { collect, pause } from '../waiting.ts'
import {
  type Beat,
  Heartbeat,
  heartbeatKeysOf,
  type HeartbeatOptions,
  readBeat,
} from './heartbeat.ts'

export interface LatestClaim {
  /** 0 if there has never been a claim. */
  readonly number: number
  readonly beat: Beat | undefined
}

const CLAIMS_PREFIX = 'claims/'
/**
 * A store without conditional writes lets two nodes create the same claim. After this time, one
 * write has probably replaced the other.
 */
const SETTLE_MS = 1_000

export async function readLatestClaim(store: ObjectStore): Promise<LatestClaim> {
  const number = (await listClaims(store)).at(-1) ?? 0
  return {
    number,
    beat: number > 0 ? await readBeat(store, CLAIMS_PREFIX + hex(number)) : undefined,
  }
}

/** Resolves with the running claim that follows `latest`, or undefined if another node was faster. */
export async function takeClaim(
  store: ObjectStore,
  latest: LatestClaim,
  options: HeartbeatOptions,
  signal: AbortSignal,
): Promise<Heartbeat | undefined> {
  // Each claim has a new key, and ends with its restore.
  const name = CLAIMS_PREFIX + hex(latest.number + 1)
  const claim = new Heartbeat(name, { ...options, mayRotate: () => false })
  await claim.createIfAbsent(store)
  if (options.singleArchiver) await pause(SETTLE_MS, options.clock ?? systemClock, signal)
  // The creation alone proves nothing, because the name may have been freed by the deletion below.
  if (!(await holdsClaim(store, claim))) return undefined
  const earlier = (await listClaims(store)).filter((number) => number <= latest.number)
  await store
    .delete(earlier.flatMap((number) => heartbeatKeysOf(CLAIMS_PREFIX + hex(number))))
    .catch((error: QuorumliteError) => {
      // The credentials may lack the right to delete.
      if (error.code !== 'ARCHIVE_REFUSED') throw error
    })
  void claim.run()
  return claim
}

export async function holdsClaim(store: ObjectStore, claim: Heartbeat): Promise<boolean> {
  return claim.isOwn((await readLatestClaim(store)).beat)
}

async function listClaims(store: ObjectStore): Promise<number[]> {
  const names = await collect(store.list(NODES_PREFIX + CLAIMS_PREFIX))
  return names.flatMap((name) => numbersOf(/^(0000[\da-f]{12})$/, name))
}

// Begins a move, and watches it. The agent of the target does the work: see agent/mover.ts.

import type { Deadline } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import type { ClusterLink, Copy } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'
import type { Found } from '../routing/mirrors.ts'
import { refreshGrantees } from './copy-access.ts'

export interface MoveSettings {
  readonly reason: string
  readonly force?: boolean | undefined
  readonly pin?: boolean | undefined
}

const POLL_MS = 25
const CANCEL_MS = 5_000

/**
 * Creates the hidden copy that the target then fills, or returns that of the same move.
 *
 * @throws QuorumliteError DISK_LOW, TOO_MANY_DATABASES if the target has no room
 */
export async function beginMove(
  clusters: Clusters,
  { link: source, copy, timeline }: Found,
  target: ClusterLink,
  { reason, force, pin }: MoveSettings,
  deadline: Deadline,
): Promise<Copy> {
  const { name, id, pageCount, placement } = copy
  const { identity, pinned, feedIdentity = `${timeline}-${id}` } = placement
  const generation = placement.generation + 1
  const { copies, load } = await target.list({ name }, deadline)
  const running = copies.find(
    ({ placement: it }) =>
      it.identity === identity && it.generation === generation && isUnderway(it.state),
  )
  if (running) return running
  await refreshGrantees(clusters, target, load?.grantees, deadline)
  const progress = { timeline, database: id, index: 0, sequence: 0, pages: 0 }
  const fields = { identity, generation, feedIdentity, progress, reason, force }
  const arriving = { ...fields, state: 'arriving', peer: source.name, pinned: pin ?? pinned }
  return target.create({ name, pagesExpected: pageCount }, arriving, deadline)
}

/**
 * Waits until the agent of a cluster has finished a copy, and returns it. If the deadline ends
 * first, the copy is cancelled, unless it is too late for that.
 *
 * @throws QuorumliteError MOVE_FAILED, and the reason of the deadline
 */
export async function awaitCopy(
  clusters: Clusters,
  link: ClusterLink,
  begun: Copy,
  deadline: Deadline,
  onProgress: (copy: Copy) => void,
): Promise<Copy> {
  const read = async (until: Deadline): Promise<Copy | undefined> =>
    (await link.list({ name: begun.name }, until)).copies.find(({ id }) => id === begun.id)
  let copy: Copy | undefined = begun
  try {
    while (copy && isUnderway(copy.placement.state)) {
      await deadline.sleep(POLL_MS)
      const { sequence }: Copy = copy
      copy = await read(deadline)
      if (copy && copy.sequence > sequence) onProgress(copy)
    }
  } catch (error) {
    using limit = clusters.deadline(CANCEL_MS)
    // The agent changes the placement as it goes on, so the cancellation may need several attempts.
    while (!limit.reason) {
      const last = await read(limit).catch(() => undefined)
      if (!last || !['arriving', 'copying'].includes(last.placement.state)) break
      await link.discard(last, limit).catch(() => undefined)
    }
    throw error
  }
  if (copy && copy.placement.state !== 'failed') return copy
  const why = copy?.placement.reason ?? 'it was cancelled, or the database was dropped'
  const { copyOf, peer } = begun.placement
  const message = `database '${copyOf ?? begun.name}' was not ${copyOf ? 'copied' : 'moved'} from ${peer} to ${link.name}: ${why}`
  throw new QuorumliteError('MOVE_FAILED', message)
}

export function isUnderway(state: string): boolean {
  return state === 'arriving' || state === 'sealed' || state === 'copying'
}

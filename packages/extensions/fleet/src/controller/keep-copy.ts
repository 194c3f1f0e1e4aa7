// A copy that has lost its name may have writes that no other copy has. It becomes a database of
// another name, which the status of the fleet reports until an operator drops it.

import type { Deadline } from '@quorumlite/client/internal'
import { isServing } from '@quorumlite/wire'
import { newIdentity } from '../changes/create-database.ts'
import type { Copy, EnrolledListing } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'

/** A name has 64 characters, and that of a kept copy ends with up to 24 of its own. */
const PREFIX_CHARS = 40
const IDENTITY_SUFFIX = '-kept'

/** Clones a copy that cannot change any more, within its cluster. */
export async function keepCopy(
  clusters: Clusters,
  { link, fleet }: EnrolledListing,
  copy: Copy,
  deadline: Deadline,
): Promise<void> {
  const { revision, pinned } = copy.placement
  const request = { name: keptNameOf(copy), source: copy.name, sourceRevision: revision }
  const identity = newIdentity(clusters).identity + IDENTITY_SUFFIX
  const placement = { state: 'created', identity, generation: 0, pinned }
  const kept = await link.create(request, placement, deadline)
  await link.place(kept, { state: 'active' }, deadline, {
    isUnconfirmed: fleet.unconfirmedIndex > 0,
  })
}

export function keptNameOf({ name, checksum }: Copy): string {
  return `${name.slice(0, PREFIX_CHARS)}.conflict-${checksum.slice(0, 12)}`
}

export function isKept(copy: Copy): boolean {
  return isServing(copy) && copy.placement.identity.endsWith(IDENTITY_SUFFIX)
}

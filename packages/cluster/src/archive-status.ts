import type { ArchiveStatus, NodeStatus } from '@quorumlite/wire'

/** Beyond three intervals, a lag above this is a problem. */
const LAG_MS_MAX = 60_000

/** The latest report that any node has. Undefined if the cluster has no archiver. */
export function archiveStatusOf(statuses: readonly NodeStatus[]): ArchiveStatus | undefined {
  // A node that has only checked its store has no interval.
  const rank = ({ intervalMs }: ArchiveStatus): number => (intervalMs > 0 ? 0 : 1)
  return statuses
    .flatMap(({ archive }) => archive ?? [])
    .toSorted((a, b) => rank(a) - rank(b) || a.ageMs - b.ageMs)[0]
}

export function archiveProblems(
  statuses: readonly NodeStatus[],
  voters: readonly number[],
): string[] {
  const archive = archiveStatusOf(statuses)
  if (!archive) return []
  const isEmbedded = statuses.some(({ archiveCheck }) => archiveCheck)
  const ofNodes = statuses.flatMap(({ nodeId, archiveCheck }) => {
    if (archiveCheck?.error)
      return `node ${nodeId} cannot write to the archive: ${archiveCheck.error}`
    if (archiveCheck || !isEmbedded || !voters.includes(nodeId)) return []
    return `node ${nodeId} has no option archive: nothing is archived while it leads`
  })
  return [...ofArchiver(archive), ...ofNodes]
}

function ofArchiver({ state, error, lagMs, ageMs, intervalMs }: ArchiveStatus): string[] {
  const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`
  if (state === 'silent') return [`no archiver has reported for ${seconds(ageMs)}`]
  if (error) return [`the archive is ${seconds(lagMs)} behind, and fails: ${error}`]
  return lagMs > LAG_MS_MAX + 3 * intervalMs ? [`the archive is ${seconds(lagMs)} behind`] : []
}

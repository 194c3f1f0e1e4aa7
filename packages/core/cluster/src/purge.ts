import type { Client } from '@quorumlite/client'
import { nodeRequestsOf, originOf } from '@quorumlite/client/internal'
import { checkOptions, QuorumliteError, rule } from '@quorumlite/wire'

/** How far one member is with a purge. */
export interface MemberPurge {
  /** In a fleet: the cluster of the member. */
  readonly cluster?: string
  readonly nodeId: number
  readonly name: string
  /**
   * `unreachable`: it does not answer the leader, or is stalled. `absent`: it was unreachable, had no
   * vote and no address of its own in `peers`, and is now removed. If its disk still exists, that has
   * the data until the node starts again.
   */
  readonly state: 'purged' | 'working' | 'unreachable' | 'absent' | 'failed'
  /** What it does or waits for, or what has failed. Empty if it has purged. */
  readonly reason: string
}

export interface PurgeOptions {
  /** For the whole purge. Each member rewrites all its data once, so large clusters need more. Default: 10 minutes. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** Called with all members, about once a second or more often. */
  readonly onProgress?: ((members: readonly MemberPurge[]) => void) | undefined
}

/**
 * The error PARTIALLY_APPLIED. Its message names the members that have not purged, and why.
 *
 * @example
 * try {
 *   await cluster.purge()
 * } catch (error) {
 *   if (!(error instanceof PurgeError)) throw error
 *   for (const { name, state, reason } of error.members) console.error(name, state, reason)
 * }
 */
export class PurgeError extends QuorumliteError {
  override readonly name: string = 'PurgeError'
  /** All members, also those that have purged. */
  readonly members: readonly MemberPurge[]

  constructor(members: readonly MemberPurge[], cause?: QuorumliteError) {
    const reasons = members
      .filter(({ state }) => state !== 'purged')
      .map(
        ({ cluster, nodeId, name, state, reason }) =>
          `node ${nodeId} (${name})${cluster ? ` of ${cluster}` : ''} ${STATES[state]}: ${reason}`,
      )
    const message = `the purge is incomplete${cause ? ` (${cause.message})` : ''}: ${reasons.join('; ')}`
    super('PARTIALLY_APPLIED', message, {
      hint: 'The named members may still have deleted data. Start, repair or remove them, or allow more time, and purge again.',
      ...(cause && { cause }),
    })
    this.members = members
  }
}

const STATES: Readonly<Record<MemberPurge['state'], string>> = {
  purged: 'has purged',
  working: 'has not finished',
  unreachable: 'is unreachable',
  absent: 'is absent',
  failed: 'has failed',
}

const ABSENT_REASON = 'it was removed, and deletes its former data before it serves again'

const PURGE_RULE = rule.object<PurgeOptions>({
  timeoutMs: rule.number(0),
  signal: rule.signal,
  onProgress: rule.callback,
})

const TIMEOUT_MS = 10 * 60_000
/** A member that is being restarted gets so long to answer again. */
const UNREACHABLE_MS = 10_000
/** Each round appends an entry to the log, so the pauses between them grow. */
const PAUSE_MS_MIN = 50
const PAUSE_MS_MAX = 1_000
const PAUSE_SHARE = 1 / 10

/** @throws OptionError */
export function resolvePurgeOptions(options: PurgeOptions): PurgeOptions & { timeoutMs: number } {
  checkOptions(options, PURGE_RULE)
  return { ...options, timeoutMs: options.timeoutMs ?? TIMEOUT_MS }
}

/** Purges the members of the client's cluster. */
export async function purgeCluster(client: Client, options: PurgeOptions): Promise<MemberPurge[]> {
  const { timeoutMs, signal, onProgress } = resolvePurgeOptions(options)
  const { clock } = originOf(client)
  const requests = nodeRequestsOf(client)
  const startMs = clock.nowMs()
  const remainingMs = (): number => Math.max(0, startMs + timeoutMs - clock.nowMs())
  const call = () => ({ timeoutMs: remainingMs(), ...(signal && { signal }) })
  const { position } = await requests.requestLeader(
    { kind: 'beginPurge', value: {} },
    'done',
    call(),
  )
  /** When each member was first listed, or has last answered. */
  const seenAtMs = new Map<number, number>()
  let members: MemberPurge[] = []
  /** The members that the leader was asked to remove. */
  const expiring = new Map<number, MemberPurge>()
  for (;;) {
    let departedIds: number[]
    try {
      const round = {
        kind: 'purge',
        value: { position: position!, expire: [...expiring.keys()] },
      } as const
      const report = await requests.requestLeader(round, 'purgeReport', call())
      members = report.members.map(({ nodeId, name, state, reason }) => ({
        nodeId,
        name,
        state: state as MemberPurge['state'],
        reason,
      }))
      departedIds = report.members.filter((it) => it.hasDeparted).map(({ nodeId }) => nodeId)
    } catch (error) {
      const isLate = error instanceof QuorumliteError && error.code === 'TIMEOUT'
      throw isLate && members.length > 0 ? new PurgeError(members, error) : error
    }
    for (const member of expiring.values()) {
      if (members.some(({ nodeId }) => nodeId === member.nodeId)) expiring.delete(member.nodeId)
      else members.push({ ...member, state: 'absent', reason: ABSENT_REASON })
    }
    onProgress?.(members)
    const unfinished = members.filter(({ state }) => state !== 'purged' && state !== 'absent')
    if (unfinished.length === 0) return members
    const nowMs = clock.nowMs()
    for (const { nodeId, state } of members)
      if (state !== 'unreachable' || !seenAtMs.has(nodeId)) seenAtMs.set(nodeId, nowMs)
    const mayFinish = ({ nodeId, state }: MemberPurge): boolean =>
      state === 'working' ||
      (state === 'unreachable' && nowMs - seenAtMs.get(nodeId)! < UNREACHABLE_MS)
    if (!unfinished.some(mayFinish)) {
      if (!unfinished.every(({ nodeId }) => departedIds.includes(nodeId)))
        throw new PurgeError(members)
      for (const member of unfinished) expiring.set(member.nodeId, member)
    }
    const pauseMs = Math.min(Math.max((nowMs - startMs) * PAUSE_SHARE, PAUSE_MS_MIN), PAUSE_MS_MAX)
    await new Promise<void>((resolve) => clock.setTimer(Math.min(pauseMs, remainingMs()), resolve))
    if (remainingMs() > 0) continue
    throw new PurgeError(members, new QuorumliteError('TIMEOUT', `${timeoutMs} ms have passed`))
  }
}

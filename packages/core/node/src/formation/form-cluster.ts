// Makes a node with an empty directory a member: it bootstraps a cluster with the listed nodes, or
// joins their cluster. It decides by surveys, in which it asks every address of `peers` which node
// answers there.
//
// One list of peers never results in two clusters, whichever nodes crash or lose their disks:
//
// 1. A node writes an identity only in the phase `claiming`, and only from answers to questions
//    that it has sent in that phase.
// 2. A node bootstraps a cluster only if two surveys find the same directories, all empty and none
//    claiming. It enters the phase `claiming` between the two surveys.
//
// A directory never becomes empty again, because a wiped one has a new id. So at the moment of the
// bootstrap node's claim no listed node had a cluster, and all earlier claims have failed. A later
// bootstrap node sees this claim, or a member. Writing the identity is the only durable step.
//
// That says nothing of members that `peers` does not list. They invite the empty nodes that they find
// at listed addresses, but may come too late. Only the option `joinOnly` rules a second cluster out.

import { sleep } from '@quorumlite/runtime'
import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import { REDIAL_BACKOFF_RATIO } from '@quorumlite/transport'
import type { BootstrapDelay } from '../api/node.ts'
import { startAborted } from '../monitoring/health-monitor.ts'
import { noMajorityRemedy } from '../replica/replica-health.ts'
import type { JoiningNode } from '../replica/state-machine/member-table.ts'
import type { Discovery } from './discovery.ts'
import { planFormation, wait, type FormationStep, type Join, type Wait } from './formation-plan.ts'
import { createBootstrapState, toInitialMemberIdentity } from './bootstrap-state.ts'
import { requestJoin } from './request-join.ts'
import { ANONYMOUS, describeFailures, type Caller } from './peer-call.ts'

export interface FormationOptions {
  readonly caller: Caller
  readonly discovery: Discovery
  readonly storage: NodeStorage
  readonly size: number
  readonly joinOnly: boolean
  readonly signal: AbortSignal | undefined
  readonly onWaiting: (reason: string) => void
  /**
   * Rejects if no cluster may be bootstrapped. Every listed node calls it when it has found all others
   * empty, and only afterwards tells them that it is ready. `isBootstrapNode` is true if this node is
   * about to bootstrap the cluster. It resolves with a delay if the node has to wait.
   */
  readonly askToBootstrap: (isBootstrapNode: boolean) => Promise<BootstrapDelay | undefined>
}

const PAUSE_MIN_MS = 50
const PAUSE_MAX_MS = 1_000

/**
 * Bootstraps or joins a cluster, and resolves when the identity of this node is durable. Waits for the
 * other nodes without a time limit.
 *
 * @throws QuorumliteError ABORTED if `signal` is aborted; the refusal of the other nodes if it is
 * final
 */
export async function formCluster(options: FormationOptions): Promise<NodeIdentity> {
  const { caller, discovery, storage, signal, onWaiting } = options
  const { clock } = caller
  const startMs = clock.nowMs()
  let waiting = { reason: '', sinceMs: 0 }
  while (!signal?.aborted) {
    const step = await approve(await plan(options), options)
    const outcome =
      step.kind === 'wait' ? step : await claim(options, step, clock.nowMs() - startMs)
    if ('nodeId' in outcome) {
      await storage.writeIdentity(outcome)
      return outcome
    }
    const { reason, isReady } = outcome
    discovery.phase = isReady ? 'ready' : 'waiting'
    if (reason !== waiting.reason) {
      waiting = { reason, sinceMs: clock.nowMs() }
      onWaiting(reason)
    }
    const backoffMs = (clock.nowMs() - waiting.sinceMs) * REDIAL_BACKOFF_RATIO
    await sleep(clock, Math.min(PAUSE_MIN_MS + backoffMs, PAUSE_MAX_MS))
  }
  throw startAborted(waiting.reason)
}

/** Returns the step, or a wait if it leads to a new cluster that must not be bootstrapped yet. */
async function approve(
  step: FormationStep,
  { askToBootstrap, caller }: FormationOptions,
): Promise<FormationStep> {
  const isBootstrapNode = step.kind === 'bootstrap'
  if (!isBootstrapNode && !(step.kind === 'wait' && step.isReady)) return step
  try {
    const delay = await askToBootstrap(isBootstrapNode)
    return delay ? wait(delay.reason, !delay.blocksPeers) : step
  } catch (error) {
    // This node still answers the next surveys of the others before it ends. They then refuse for
    // the same reason, instead of waiting for a node that does not answer.
    if (!isBootstrapNode) await sleep(caller.clock, 2 * PAUSE_MAX_MS)
    throw error
  }
}

/** Waits until a node without peers may bootstrap its cluster. @throws as `formCluster` */
export async function waitToBootstrapAlone({
  askToBootstrap,
  caller,
  signal,
  onWaiting,
}: FormationOptions): Promise<void> {
  let reported: string | undefined
  for (let reason; (reason = (await askToBootstrap(true))?.reason); reported = reason) {
    if (reason !== reported) onWaiting(reason)
    await sleep(caller.clock, PAUSE_MIN_MS, signal)
    if (signal?.aborted) throw startAborted(reason)
  }
}

async function plan({ discovery, size, joinOnly }: FormationOptions): Promise<FormationStep> {
  const { nodes, failures } = await discovery.survey()
  const inviters = nodes.some(({ phase }) => phase === 'member')
    ? []
    : await discovery.askInviters()
  const survey = { nodes: [...nodes, ...inviters], failures }
  return planFormation(survey, discovery.self, size, joinOnly)
}

async function claim(
  options: FormationOptions,
  step: FormationStep,
  waitedMs: number,
): Promise<NodeIdentity | Wait> {
  const { discovery, caller } = options
  discovery.phase = 'claiming'
  if (step.kind === 'join') return join(options, step, waitedMs)
  const second = await plan(options)
  if (second.kind === 'adopt') return toInitialMemberIdentity(second.bootstrapState, discovery.self)
  if (
    second.kind === 'bootstrap' &&
    step.kind === 'bootstrap' &&
    areSame(step.nodes, second.nodes)
  ) {
    return toInitialMemberIdentity(
      createBootstrapState(second.nodes, second.version, caller.random),
      discovery.self,
    )
  }
  return wait('the peers changed state during bootstrap')
}

async function join(
  { caller, discovery }: FormationOptions,
  { addresses, timeline, forks }: Join,
  waitedMs: number,
): Promise<NodeIdentity | Wait> {
  const { self } = discovery
  const outcome = await requestJoin(caller, { ...ANONYMOUS, timeline }, addresses, self)
  if ('joined' in outcome) {
    const { nodeId, members } = outcome.joined
    const clusterId = Buffer.from(outcome.joined.clusterId).toString('hex')
    return { nodeId, clusterId, timeline, forks, peerId: self.peerId, members }
  }
  const { failures } = outcome
  const reason = `the existing cluster has not accepted this node: ${describeFailures(failures)}`
  const hasNoLeader = failures.every(({ error }) => error.code === 'NO_LEADER')
  return wait(hasNoLeader ? `${reason}. ${noMajorityRemedy(waitedMs)}` : reason)
}

function areSame(first: readonly JoiningNode[], second: readonly JoiningNode[]): boolean {
  const directoriesOf = (nodes: readonly JoiningNode[]): string =>
    nodes.map(({ storageId }) => storageId).join()
  return directoriesOf(first) === directoriesOf(second)
}

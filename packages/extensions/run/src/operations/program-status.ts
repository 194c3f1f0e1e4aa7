// Shows where the program runs, and moves it.

import type { Client } from '@quorumlite/client'
import { clusterOf, type ClusterStatus, type NodeReference } from '@quorumlite/cluster'
import { sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { type Activity, type MachineReport, Store } from '../store/store.ts'

export interface MachineStatus {
  readonly nodeId: number
  readonly name: string
  readonly state: MachineReport['state'] | 'unreachable'
}

export interface ProgramStatus {
  /** The id of the node on whose machine the program runs, or null if it runs nowhere. */
  readonly primary: number | null
  readonly machines: readonly MachineStatus[]
  readonly activity: Activity | undefined
  /** Empty if the program serves, and all other machines could become the primary. */
  readonly problems: readonly string[]
}

const POLL_MS = 100
/** A restore removes the reports of all machines, and they report again within this time. */
const REPORTS_MS = 3_000

/**
 * Joins the supervisors' reports with the answers of their nodes, since a dead one reports nothing.
 *
 * @throws QuorumliteError DATABASE_NOT_FOUND if no supervisor has run on this cluster
 */
export async function readProgramStatus(
  client: Client,
  cluster?: ClusterStatus,
): Promise<ProgramStatus> {
  const store = new Store(client)
  const { nodeId: primary } = await store.read()
  const { nodes } = cluster ?? (await clusterOf(client).status())
  const reports = await store.reports()
  const machines: MachineStatus[] = []
  const problems: string[] = []
  for (const { member, status } of nodes) {
    const { nodeId, name } = member
    const report = reports.get(nodeId)
    if (!report) continue
    // A report follows a claim with some delay.
    let reported = report.state
    const isRunning = reported === 'serving' || reported === 'unhealthy'
    if (isRunning && nodeId !== primary) reported = 'checking'
    if (reported === 'secondary' && nodeId === primary) reported = 'starting'
    const state = status || reported === 'stopped' ? reported : 'unreachable'
    machines.push({ nodeId, name, state })
    if (report.problem) problems.push(`node ${nodeId}: ${report.problem}`)
    else if (nodeId !== primary && state !== 'secondary' && !(status && state === 'stopped'))
      problems.push(`node ${nodeId} is not ready to become the primary (state: ${state})`)
  }
  if (!machines.some(({ state }) => state === 'serving'))
    problems.unshift('the program is not serving requests')
  return { primary, machines, activity: reports.get(primary ?? 0)?.activity, problems }
}

/**
 * Stops the program gracefully, and resolves once it is serving on another machine.
 *
 * @param node the ID or name of the target machine's node; default: any secondary
 * @throws QuorumliteError UNAVAILABLE if the target is not a secondary, or the program fails there
 */
export async function moveProgram(
  client: Client,
  node: NodeReference | undefined,
  signal: AbortSignal,
): Promise<MachineStatus> {
  const store = new Store(client)
  const { token } = await store.read()
  const { machines } = await readProgramStatus(client)
  const named = machines.filter(({ nodeId, name }) => node === nodeId || node === name)
  if (node !== undefined && named.length !== 1) {
    const message = `${named.length === 0 ? 'no' : 'more than one'} machine has the name or ID ${node}`
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: SEE_STATUS })
  }
  const target = named[0] ?? machines.find(({ state }) => state === 'secondary')
  if (target?.state === 'serving') return target
  if (target?.state !== 'secondary') {
    const message = target
      ? `node ${target.nodeId} is not a secondary (state: ${target.state})`
      : 'no secondary is available'
    throw new QuorumliteError('UNAVAILABLE', `cannot move the program: ${message}`, {
      hint: SEE_STATUS,
    })
  }
  await store.requestMove(token, target.nodeId)
  const primary = await waitUntilServing(client, token, signal)
  if (primary.nodeId === target.nodeId) return primary
  const message = `the program started on node ${primary.nodeId} instead of node ${target.nodeId}`
  throw new QuorumliteError('UNAVAILABLE', message, { hint: SEE_STATUS })
}

const SEE_STATUS = "Check 'quorumlite program status' and the affected machine's log."

/**
 * Waits, with no timeout, until the program is serving in a primary term later than `formerToken`.
 *
 * @throws QuorumliteError UNAVAILABLE if the program fails, or no machine may run it; ABORTED
 */
export async function waitUntilServing(
  client: Client,
  formerToken: string,
  signal: AbortSignal,
): Promise<MachineStatus> {
  const store = new Store(client)
  for (let eligibleMs = systemClock.nowMs(); ;) {
    const { token, nodeId } = await store.read(signal)
    const { machines, problems } = await readProgramStatus(client)
    const running = machines.filter(({ state }) => state !== 'stopped' && state !== 'unreachable')
    if (running.length === 0 || running.some(({ state }) => state !== 'ineligible'))
      eligibleMs = systemClock.nowMs()
    if (systemClock.nowMs() - eligibleMs > REPORTS_MS) {
      const message = `no machine can run the program: ${problems.slice(1).join('; ')}`
      throw new QuorumliteError('UNAVAILABLE', message, {
        hint: "To return to an older version of the program, pass that version to 'quorumlite program restore' with --app-version.",
      })
    }
    const primary = machines.find((machine) => token !== formerToken && machine.nodeId === nodeId)
    if (primary?.state === 'serving') return primary
    const problem =
      primary?.state === 'starting' && (await store.reports()).get(primary.nodeId)?.problem
    if (problem)
      throw new QuorumliteError('UNAVAILABLE', `node ${nodeId}: ${problem}`, { hint: SEE_STATUS })
    await sleep(systemClock, POLL_MS, signal)
  }
}

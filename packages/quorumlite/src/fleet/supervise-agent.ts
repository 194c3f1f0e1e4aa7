import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { MonitoredNode, NodeInfo } from '@quorumlite/node'
import { AbortScope, onAbort, sleep, systemClock, workerEntry } from '@quorumlite/runtime'
import { type AgentTask, runLeaderAgent } from './leader-agent.ts'

export interface AgentSupervision {
  readonly node: MonitoredNode
  readonly createTask: () => AgentTask
  readonly signal: AbortSignal
}

export interface AgentThreadData {
  readonly task: AgentTask
  readonly info: NodeInfo
  /** The port on which the thread opens its streams to the node. */
  readonly connector: MessagePort
}

const ROLE_CHECK_MS = 100
const RESTART_MS = 1_000

/** Runs the agent of the cluster whenever this node leads it. Resolves after `signal` has aborted. */
export async function superviseAgent(options: AgentSupervision): Promise<void> {
  const { node, createTask, signal } = options
  const onProblem = (message: string): void => node.emit({ kind: 'fleetProblem', message })
  // Beside a node with `threads: 'inline'`, the agent runs in the calling thread, too.
  const run = node.acceptConnections ? runInThread : runLeaderAgent
  const waitFor = async (leads: boolean, until: AbortSignal): Promise<void> => {
    while (!until.aborted && node.health().leader !== leads)
      await sleep(systemClock, ROLE_CHECK_MS, until)
  }
  for (await waitFor(true, signal); !signal.aborted; await waitFor(true, signal)) {
    using term = new AbortScope(signal)
    void waitFor(false, term.signal).then(term.abort)
    try {
      await run(node, createTask(), term.signal, onProblem)
    } catch (error) {
      if (term.signal.aborted) continue
      onProblem(`the agent of the fleet has failed, and starts again: ${(error as Error).message}`)
      await sleep(systemClock, RESTART_MS, signal)
    }
  }
}

/**
 * Runs the agent in a worker thread, because copying pages would take time from the application,
 * and a busy application would prolong the pause of a move. Any step of it may be its last.
 */
async function runInThread(
  node: MonitoredNode,
  task: AgentTask,
  signal: AbortSignal,
  onProblem: (message: string) => void,
): Promise<void> {
  // Workers run built files, without the condition by which a test resolves packages to sources.
  const entry = new URL('../../dist/fleet/agent-thread-entry.js', import.meta.url)
  const isSource = import.meta.url.endsWith('.ts')
  const { port1, port2: connector } = new MessageChannel()
  node.acceptConnections!(port1)
  const workerData: AgentThreadData = { task, info: node.info, connector }
  const worker = new Worker(workerEntry(entry), {
    workerData,
    transferList: [connector],
    ...(isSource && { execArgv: [] }),
  })
  worker.on('message', onProblem)
  using _listener = onAbort(signal, () => void worker.terminate())
  await new Promise((resolve, reject) => worker.on('error', reject).on('exit', resolve))
}

import { Worker } from 'node:worker_threads'
import { AbortScope, onAbort, sleep, systemClock, workerEntry } from '@quorumlite/runtime'
import { type AgentTask, runLeaderAgent } from './leader-agent.ts'

export interface AgentSupervision {
  readonly createTask: () => AgentTask
  readonly isLeader: () => boolean
  /** Whether the agent runs in the calling thread, like a node with `threads: 'inline'`. */
  readonly isInline: boolean
  readonly signal: AbortSignal
  readonly onProblem: (message: string) => void
}

const ROLE_CHECK_MS = 100
const RESTART_MS = 1_000

/** Runs the agent of the cluster whenever this node leads it. Resolves after `signal` has aborted. */
export async function superviseAgent(options: AgentSupervision): Promise<void> {
  const { createTask, isLeader, isInline, signal, onProblem } = options
  const waitFor = async (leads: boolean, until: AbortSignal): Promise<void> => {
    while (!until.aborted && isLeader() !== leads) await sleep(systemClock, ROLE_CHECK_MS, until)
  }
  for (await waitFor(true, signal); !signal.aborted; await waitFor(true, signal)) {
    using term = new AbortScope(signal)
    void waitFor(false, term.signal).then(term.abort)
    try {
      await (isInline ? runLeaderAgent : runInThread)(createTask(), term.signal, onProblem)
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
  workerData: AgentTask,
  signal: AbortSignal,
  onProblem: (message: string) => void,
): Promise<void> {
  // Workers run built files, without the condition by which a test resolves packages to sources.
  const entry = new URL('../../dist/fleet/agent-thread-entry.js', import.meta.url)
  const isSource = import.meta.url.endsWith('.ts')
  const worker = new Worker(workerEntry(entry), { workerData, ...(isSource && { execArgv: [] }) })
  worker.on('message', onProblem)
  using _listener = onAbort(signal, () => void worker.terminate())
  await new Promise((resolve, reject) => worker.on('error', reject).on('exit', resolve))
}

import { runAgent, type Seed, toClustersOptions } from '@quorumlite/fleet'
import type { ConnectOptions } from '@quorumlite/client'

export interface AgentTask {
  readonly own: Seed
  readonly seeds: readonly Seed[]
  /** The addresses of this cluster's nodes. */
  readonly addresses: readonly string[]
  readonly secret: ConnectOptions['secret']
}

/** Connects to the cluster, and runs its agent until `signal` aborts. */
export async function runLeaderAgent(
  { own, seeds, addresses, secret }: AgentTask,
  signal: AbortSignal,
  onProblem: (message: string) => void,
): Promise<void> {
  const options = toClustersOptions({ secret, tracing: false }, seeds)
  try {
    await using client = await options.connect(addresses, signal)
    await runAgent({ ...options, onClosed: undefined, own, client, signal, onProblem })
  } finally {
    await options.onClosed?.()
  }
}

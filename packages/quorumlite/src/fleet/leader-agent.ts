import type { ConnectOptions } from '@quorumlite/client'
import { runAgent, type Seed, toClustersOptions } from '@quorumlite/fleet'
import { createIdentity } from '@quorumlite/transport'
import { InProcessTransport, type LocalNode } from '../in-process-transport.ts'
import { knownAddresses } from '../known-addresses.ts'

export interface AgentTask {
  readonly own: Seed
  readonly seeds: readonly Seed[]
  readonly secret: ConnectOptions['secret']
}

/** Connects to the node, and runs the agent of its cluster until `signal` aborts. */
export async function runLeaderAgent(
  node: LocalNode,
  { own, seeds, secret }: AgentTask,
  signal: AbortSignal,
  onProblem: (message: string) => void,
): Promise<void> {
  const settings = { secret, tracing: false }
  // A copy of a node's disk has its key and its address. Over the network, the agent of the copy
  // could reach the original, and would never notice that it is a copy.
  const transport = new InProcessTransport(node, await createIdentity())
  try {
    const { connect } = toClustersOptions({ ...settings, transport }, seeds)
    await using client = await connect(knownAddresses(node.info), signal)
    await runAgent({ ...toClustersOptions(settings, seeds), own, client, signal, onProblem })
  } finally {
    await transport.close()
  }
}

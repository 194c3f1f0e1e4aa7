// Entry point of the thread of a fleet's agent. Started by supervise-agent.ts, which terminates it.

import { parentPort, workerData } from 'node:worker_threads'
import { connectThrough } from '@quorumlite/node/thread-channel'
import type { LocalNode } from '../in-process-transport.ts'
import { runLeaderAgent } from './leader-agent.ts'
import type { AgentThreadData } from './supervise-agent.ts'

const { task, info, connector } = workerData as AgentThreadData
const node: LocalNode = {
  info,
  // This never resolves, because the thread is terminated when the node stops leading.
  failed: new Promise(() => undefined),
  connect: (peerId) => connectThrough(connector, peerId, info.peerId),
}
const { signal } = new AbortController()
await runLeaderAgent(node, task, signal, (message) => parentPort!.postMessage(message))

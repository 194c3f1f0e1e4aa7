// Entry point of the thread of a fleet's agent. Started by supervise-agent.ts, which terminates it.

import { parentPort, workerData } from 'node:worker_threads'
import { type AgentTask, runLeaderAgent } from './leader-agent.ts'

const { signal } = new AbortController()
await runLeaderAgent(workerData as AgentTask, signal, (message) => parentPort!.postMessage(message))

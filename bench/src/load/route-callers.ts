// A worker thread that keeps a server's route with queries busy, and times its route without any.

import { Agent, get } from 'node:http'
import { text } from 'node:stream/consumers'
import { parentPort, workerData } from 'node:worker_threads'
import { measureCalls } from './measure-calls.ts'

export interface RouteLoad {
  readonly port: number
  readonly warmUpSeconds: number
  readonly seconds: number
}

const BUSY_CALLERS = 16

const { port, warmUpSeconds, seconds } = workerData as RouteLoad
const agent = new Agent({ keepAlive: true })
const callerOf = (path: string) => (): Promise<string> =>
  new Promise((resolve, reject) => {
    const target = { host: '127.0.0.1', port, path, agent }
    get(target, (response) => resolve(text(response))).on('error', reject)
  })

const busy = Array.from({ length: BUSY_CALLERS }, () => callerOf('/queries'))
await measureCalls(busy, warmUpSeconds)
const [summary] = await Promise.all([
  measureCalls([callerOf('/')], seconds),
  measureCalls(busy, seconds),
])
agent.destroy()
parentPort!.postMessage(summary)

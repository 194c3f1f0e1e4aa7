// A service: a process that runs workloads on its parent's commands, and may embed a node. It
// stays for the whole run, so that V8 compiles its code once.

import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as pause } from 'node:timers/promises'
import type { Quorumlite } from 'quorumlite'
import { importProduct } from '../cluster/base-build.ts'
import { reasonOf } from '../load/load.ts'
import { measureCalls } from '../load/measure-calls.ts'
import type { KeyValueClient } from './clients/client.ts'
import { QuorumliteClient } from './clients/quorumlite-client.ts'
import { LOADS } from './loads/loads.ts'
import type { Workload } from './loads/workload.ts'
import { CALL_TIMEOUT_MS, type Command, type Commands, type Reply, type Target } from './service.ts'

/** The connections to PostgreSQL of each of several processes. This is the default of `pg`. */
const SHARED_POOL_SIZE = 10
const LOOP_TIMER_MS = 1

let embedded: Quorumlite | undefined
/** By the name of their table. */
const running = new Map<string, { workload: Workload; clients: KeyValueClient[] }>()

const commands: Commands = {
  async embed({ checkout, options }) {
    const { open } = await importProduct(checkout)
    embedded = await open({ ...options, client: { ...options.client, timeoutMs: CALL_TIMEOUT_MS } })
    return embedded.node.nodeId
  },

  async start({ load, target, ...context }) {
    const clients: KeyValueClient[] = []
    const connect = async (): Promise<KeyValueClient> => {
      const client = await connectTo(target, context.share.count)
      clients.push(client)
      return client
    }
    const workload = LOADS.find(({ name }) => name === load)!.workload!
    running.set(context.table, {
      workload: await workload({ ...context, connect, embedded }),
      clients,
    })
  },

  async run({ table, seconds, isWarmUp, measuresLoop }) {
    const { workload } = running.get(table)!
    const { callers, background = [], warmUp = [], operationsPerCall = 1 } = workload
    if (isWarmUp && warmUp.length > 0) await measureCalls(warmUp, seconds)
    const delay = monitorEventLoopDelay({ resolution: LOOP_TIMER_MS })
    // The timer costs CPU time, which would distort the loads of a single caller.
    if (measuresLoop) delay.enable()
    // The histogram sees a delay only if its timer has run before it and after it.
    await pause(2 * LOOP_TIMER_MS)
    const usageBefore = process.cpuUsage()
    const [{ operations, opsPerSecond, p50Ms }] = await Promise.all([
      measureCalls(callers, seconds),
      measureCalls(background, seconds),
    ])
    const { user, system } = process.cpuUsage(usageBefore)
    await pause(2 * LOOP_TIMER_MS)
    delay.disable()
    const tookSeconds = operations / opsPerSecond
    return {
      operations: operations * operationsPerCall,
      seconds: tookSeconds,
      p50Ms,
      loopP99Ms: delay.percentile(99) / 1e6,
      loopMaxMs: delay.max / 1e6,
      cores: (user + system) / 1e6 / tookSeconds,
    }
  },

  async finish({ table }) {
    const { workload, clients } = running.get(table)!
    running.delete(table)
    await workload.verify?.()
    await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()))
  },

  async metrics() {
    if (!embedded) throw new Error('this process has no node')
    return (await embedded.metrics()).metrics
  },

  async delayReads(readMs) {
    const { delayReads } = await import('./slow-reads.ts')
    return delayReads(readMs)
  },

  async close() {
    await embedded?.close()
  },
}

process.on('message', async ({ id, name, argument }: Command) => {
  const reply: Reply = await commands[name](argument as never).then(
    (result) => ({ id, result }),
    (error: unknown) => ({ id, failure: reasonOf(error) }),
  )
  process.send!(reply)
})
process.once('disconnect', () => process.exit())

/** The clients of peers are imported on demand, so that they do not count as memory of a node. */
async function connectTo(target: Target, processCount: number): Promise<KeyValueClient> {
  switch (target.kind) {
    case 'PostgreSQL':
      return new (await import('./clients/postgres-client.ts')).PostgresClient(
        target.url,
        processCount > 1 ? SHARED_POOL_SIZE : undefined,
      )
    case 'etcd':
      return new (await import('./clients/etcd-client.ts')).EtcdClient(target.origin)
    case 'embedded':
      return new QuorumliteClient(embedded!.db)
    case 'remote': {
      const { connect } = await importProduct(target.checkout)
      const client = await connect({ ...target.options, timeoutMs: CALL_TIMEOUT_MS })
      return new QuorumliteClient(client, () => client.close())
    }
  }
}

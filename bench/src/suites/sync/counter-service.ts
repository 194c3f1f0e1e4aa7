// A service whose devices share a counter, in a process of its own.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { Client } from '@quorumlite/client'
import {
  defineMutations,
  type DeviceStorage,
  type MutationFunction,
  type SyncedDatabase,
} from '@quorumlite/sync'
import { openSynced } from '@quorumlite/sync/node'
import type { ProcessCluster } from '../../cluster/process-cluster.ts'
import { endWithUs } from '../../leftovers.ts'

export const DATABASE = 'devices'
export const INCREMENT = 'UPDATE counter SET n = n + 1'
export const READ = 'SELECT n FROM counter'

export const mutations: { increment: MutationFunction<void> } = defineMutations({
  increment: (tx) => tx.execute(INCREMENT),
})

export interface CounterService extends Disposable {
  readonly pid: number
  /** The URL of the sync handler is `/sync` below it. All other paths lead to a gateway. */
  readonly origin: string
  openDevice(user: string, storage: DeviceStorage): Promise<SyncedDatabase<typeof mutations>>
}

export async function startCounterService(
  cluster: ProcessCluster,
  client: Client,
): Promise<CounterService> {
  await client.createDatabase(DATABASE)
  await client.database(DATABASE).execute('CREATE TABLE counter(n); INSERT INTO counter VALUES (0)')
  const module = fileURLToPath(new URL('./counter-service-process.js', import.meta.url))
  const child = fork(module, [cluster.secretFile, ...cluster.addresses])
  endWithUs(child)
  const [port] = (await Promise.race([once(child, 'message'), once(child, 'exit')])) as [unknown]
  if (typeof port !== 'string') throw new Error('the service has not started')
  const origin = `http://127.0.0.1:${port}`
  return {
    pid: child.pid!,
    origin,
    openDevice: (user, storage) =>
      openSynced({
        url: `${origin}/sync`,
        name: user,
        mutations,
        storage,
        headers: () => ({ 'x-user': user }),
      }),
    [Symbol.dispose]: () => void child.kill(),
  }
}

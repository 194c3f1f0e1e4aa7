import { clusterOf } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'
import { until } from '@quorumlite/harness/wait'

export const MIB: number = 2 ** 20

/** Waits until no node is writing a checkpoint. The log is trimmed then. */
export async function untilCheckpointed(client: Client): Promise<void> {
  const isIdle = async (): Promise<boolean> => {
    const { nodes } = await clusterOf(client).status()
    return !nodes.some(({ status }) => status?.storage.checkpointRunning)
  }
  await until(isIdle, 'the end of all checkpoints', { timeout: Infinity, interval: 100 })
}

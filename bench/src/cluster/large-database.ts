import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'

export const MIB: number = 2 ** 20

const POLL_MS = 100

/** Waits until no node is writing a checkpoint. The log is trimmed then. */
export async function untilCheckpointed(client: Client): Promise<void> {
  for (;;) {
    const { nodes } = await clusterOf(client).status()
    if (!nodes.some(({ status }) => status?.storage.checkpointRunning)) return
    await pause(POLL_MS)
  }
}

import type { Result, Suite } from '../suite.ts'
import { idleDevices } from './sync/idle-devices.ts'
import { latency } from './sync/latency.ts'

/** Each part is a file in sync/. It starts no cluster unless `--only` selects one of its rows. */
const PARTS: readonly Suite['run'][] = [latency, idleDevices]

export const sync: Suite = {
  name: 'sync',
  summary: 'how soon a mutation shows on another device, and what idle devices cost',
  // A measurement has to include a heartbeat of each idle device.
  defaults: { seconds: 15, warmUpSeconds: 5 },
  async run(options) {
    const results: Result[] = []
    for (const part of PARTS) results.push(...(await part(options)))
    return results
  },
}

// How busy the balancer finds a cluster under small writes, from none to as many as it can take.

import { setTimeout as pause } from 'node:timers/promises'
import { ProcessFleet } from '../../cluster/process-fleet.ts'
import { Owner } from '../../peers/servers/owner.ts'
import type { Result, SuiteOptions } from '../../suite.ts'

/** The time constant of the moving average that a leader reports. */
const DECAY_MS = 15 * 60_000
const DATABASES = 8
const LOADS = [
  { name: 'busy: idle', callers: 0, restMs: 0 },
  { name: 'busy: a write every 50 ms', callers: 1, restMs: 50 },
  { name: 'busy: writes without a pause', callers: 1, restMs: 0 },
  { name: 'busy: writes without a pause', callers: 32, restMs: 0 },
]

export async function measureBusy(options: SuiteOptions): Promise<Result[]> {
  const loads = LOADS.filter(({ name }) => options.selects(name))
  if (loads.length === 0) return []
  await using owner = new Owner()
  const processes = owner.use(await ProcessFleet.create())
  await processes.grow(1)
  const fleet = await processes.connect()
  for (let i = 0; i < DATABASES; i++) {
    await fleet.createDatabase(`tenant-${i}`)
    await fleet.database(`tenant-${i}`).execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
  }
  const readBusy = async (): Promise<number> => (await fleet.overview()).clusters[0]!.usage!.busy

  const results: Result[] = []
  for (const { name, callers, restMs } of loads) {
    options.progress(name)
    const clients = await Promise.all(Array.from({ length: callers }, () => processes.connect()))
    let [writes, isWriting] = [0, true]
    const writers = clients.map(async (client, i) => {
      const tenant = client.database(`tenant-${i % DATABASES}`)
      for (; isWriting; writes++) {
        await tenant.execute('INSERT INTO kv(v) VALUES(randomblob(100))')
        if (restMs > 0) await pause(restMs)
      }
    })
    await pause(options.warmUpSeconds * 1000)
    const before = { busy: await readBusy(), writes, atMs: performance.now() }
    await pause(options.seconds * 1000)
    const [busy, elapsedMs] = [await readBusy(), performance.now() - before.atMs]
    const opsPerSecond = ((writes - before.writes) * 1000) / elapsedMs
    isWriting = false
    await Promise.all(writers)
    // This is the value that the moving average would reach if the load went on.
    const kept = Math.exp(-elapsedMs / DECAY_MS)
    const busyPercent = (100 * (busy - before.busy * kept)) / (1 - kept)
    results.push({ name, callers, opsPerSecond, extra: { busyPercent } })
  }
  return results
}

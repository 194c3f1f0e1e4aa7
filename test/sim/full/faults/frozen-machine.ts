// New clients connect while one machine accepts connections and never responds.

import type { SeededRandom } from '../../random.ts'
import { READ_MS } from '../checks/operation-timeouts.ts'
import type { Machines } from '../cluster/machines.ts'
import { LEDGER } from '../workload/schema.ts'

const CLIENTS = 3
/** Time to connect: a base, and more for each machine that does not respond. */
const CONNECT_MS = 600
const UNRESPONSIVE_MS = 450

/** Returns an error text for each client that did not connect and read in time. All machines have to run. */
export async function checkFrozenMachine(
  machines: Machines,
  random: SeededRandom,
): Promise<string[]> {
  const { cluster } = machines
  const leader = cluster.leader()
  const others = cluster.running().filter((i) => i !== leader)
  if (leader === undefined || others.length === 0) return []
  const frozen = random.pick(others)
  machines.log(`machine ${frozen} does not respond`)
  machines.pause(frozen)
  // Removed machines do not respond either.
  const timeoutMs =
    CONNECT_MS + UNRESPONSIVE_MS * (cluster.machines.length - cluster.running().length + 1)
  const violations: string[] = []
  for (let i = 0; i < CLIENTS; i++) {
    try {
      const client = await cluster.connect({ timeoutMs })
      const database = client.database(LEDGER)
      const options = { consistency: 'stale', readFrom: 'any', timeoutMs: READ_MS } as const
      await cluster.run(database.query('select n from counter', [], options))
      await cluster.run(client.close())
    } catch (error) {
      violations.push(
        `a client could not read while machine ${frozen} did not respond: ${String(error)}`,
      )
    }
  }
  machines.resume(frozen)
  return violations
}

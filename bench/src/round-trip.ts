// `--round-trip`: the benchmark runs again in a network namespace whose loopback has a delay.

import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { UsageError } from './arguments.ts'

const SCRIPT = fileURLToPath(new URL('../round-trip/with-round-trip.sh', import.meta.url))

/** Whether this process is the one in the namespace. */
export const HAS_ROUND_TRIP: boolean = process.env['QL_BENCH_HAS_ROUND_TRIP'] === '1'

/** Runs the command line of this process in the namespace, and returns its exit code. */
export async function runWithRoundTrip(roundTripMs: number): Promise<number> {
  if (process.platform !== 'linux' || process.getuid!() !== 0)
    throw new UsageError('--round-trip needs Linux and root, because it makes a network namespace')
  const microseconds = String(Math.round(roundTripMs * 1000))
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const child = new Subprocess(['bash', SCRIPT, microseconds, ...command], {
    output: 'inherit',
    killSignal: 'SIGTERM',
  })
  const status = await child.exited
  return typeof status === 'number' ? status : 1
}

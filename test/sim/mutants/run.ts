// Measures how many of the mutants the simulator and the tests find.

import { SeededRandom } from '../random.ts'
import { BLOCK_MUTANTS } from './blocks.ts'
import { CONFIRMED_READ_MUTANTS } from './confirmed-reads.ts'
import { CORE_MUTANTS } from './core.ts'
import { DRAFT_MUTANTS } from './drafts.ts'
import { PAGE_STREAM_MUTANTS } from './page-streams.ts'
import { FLEET_MUTANTS } from './fleet.ts'
import { DEPLOYMENT_MUTANTS } from './deployment.ts'
import { FORMATION_MUTANTS } from './formation.ts'
import { FULL_MUTANTS } from './full.ts'
import { CONCURRENT_TRANSACTION_MUTANTS } from './concurrent-transactions.ts'
import { LEASE_MUTANTS } from './leases.ts'
import { LOCAL_TRANSACTION_MUTANTS } from './local-transactions.ts'
import { LONG_WRITE_MUTANTS } from './long-writes.ts'
import { LOST_FILE_MUTANTS } from './lost-files.ts'
import type { Mutant } from './mutant.ts'
import { ONLINE_WRITE_MUTANTS } from './online-writes.ts'
import { PAGE_CACHE_MUTANTS } from './page-cache.ts'
import { PAGE_MEMORY_MUTANTS } from './page-memory.ts'
import { PAGE_TABLE_MUTANTS } from './page-table.ts'
import { RARE } from './rare.ts'
import { RECOVERY_MUTANTS } from './recovery.ts'
import { ROLLBACK_MUTANTS } from './rollback.ts'
import { RUN_COMMAND_MUTANTS } from './run-command.ts'
import { SESSION_MUTANTS } from './sessions.ts'
import { LINEAGE_MUTANTS } from './lineage.ts'
import { SYNC_MUTANTS } from './sync.ts'
import { MutantWorkspace, type Verdict } from './workspace.ts'

export const MUTANTS: readonly Mutant[] = [
  ...CORE_MUTANTS,
  ...LEASE_MUTANTS,
  ...CONFIRMED_READ_MUTANTS,
  ...FULL_MUTANTS,
  ...BLOCK_MUTANTS,
  ...LOST_FILE_MUTANTS,
  ...PAGE_MEMORY_MUTANTS,
  ...PAGE_TABLE_MUTANTS,
  ...LONG_WRITE_MUTANTS,
  ...ONLINE_WRITE_MUTANTS,
  ...CONCURRENT_TRANSACTION_MUTANTS,
  ...LOCAL_TRANSACTION_MUTANTS,
  ...PAGE_CACHE_MUTANTS,
  ...DRAFT_MUTANTS,
  ...PAGE_STREAM_MUTANTS,
  ...FORMATION_MUTANTS,
  ...DEPLOYMENT_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...ROLLBACK_MUTANTS,
  ...FLEET_MUTANTS,
  ...LINEAGE_MUTANTS,
  ...SYNC_MUTANTS,
  ...SESSION_MUTANTS,
  ...RUN_COMMAND_MUTANTS,
]

export interface MutantOptions {
  readonly first: number
  readonly jobs: number
  /** Number of random bugs, of those that the simulator finds within seconds. All bugs if undefined. */
  readonly sample: number | undefined
  /** Only bugs whose name, layer or test file contains this text. */
  readonly only: string
  /** Real time for each bug. */
  readonly limitMs: number
}

export async function runMutants(options: MutantOptions): Promise<number> {
  const { first, jobs, limitMs, sample, only } = options
  const random = new SeededRandom(first)
  const matching = MUTANTS.filter(
    (mutant) => titleOf(mutant).includes(only) && (sample === undefined || isQuick(mutant)),
  )
  const drawn = matching.map((mutant) => [random.next(), mutant] as const)
  const chosen = drawn.sort((a, b) => a[0] - b[0]).slice(0, sample)
  console.log(`${chosen.length} mutants (npm run sim -- --mutants --seed ${first})`)
  using workspace = new MutantWorkspace(process.cwd())
  const verdicts: Verdict[] = []
  for (const [, mutant] of chosen) {
    const verdict = await workspace.try(mutant, { first, jobs, limitMs })
    verdicts.push(verdict)
    const { outcome, seeds, reason } = verdict
    console.log(`${outcome}: ${titleOf(mutant)}${seeds === undefined ? '' : ` (${seeds} seeds)`}`)
    if (reason !== '') console.log(`  ${reason.slice(0, 200)}`)
  }
  const killed = verdicts.filter(({ outcome }) => outcome === 'killed').length
  const survivors = verdicts.filter(({ outcome }) => outcome !== 'killed')
  console.log(`${killed} of ${verdicts.length} mutants found`)
  for (const { mutant, outcome } of survivors) console.log(`  ${outcome}: ${mutant.name}`)
  return verdicts.length > 0 && survivors.length === 0 ? 0 : 1
}

function titleOf({ name, finder }: Mutant): string {
  return `${typeof finder === 'string' ? finder : finder.file}: ${name}`
}

/** Samples measure the simulator, which has other seeds in each run. A named test always does the same. */
function isQuick({ name, finder }: Mutant): boolean {
  return typeof finder === 'string' && !RARE.has(name)
}

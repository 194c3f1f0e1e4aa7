// Measures how many of the planted bugs the simulator finds.

import { SeededRandom } from '../random.ts'
import { BLOCK_MUTANTS } from './blocks.ts'
import { CORE_MUTANTS } from './core.ts'
import { DRAFT_MUTANTS } from './drafts.ts'
import { FORMATION_MUTANTS } from './formation.ts'
import { FULL_MUTANTS } from './full.ts'
import type { Mutant } from './mutant.ts'
import { PAGE_MEMORY_MUTANTS } from './page-memory.ts'
import { RARE } from './rare.ts'
import { RECOVERY_MUTANTS } from './recovery.ts'
import { MutantWorkspace, type Verdict } from './workspace.ts'

export const MUTANTS: readonly Mutant[] = [
  ...CORE_MUTANTS,
  ...FULL_MUTANTS,
  ...BLOCK_MUTANTS,
  ...PAGE_MEMORY_MUTANTS,
  ...DRAFT_MUTANTS,
  ...FORMATION_MUTANTS,
  ...RECOVERY_MUTANTS,
]

/** Number of seeds for each bug, unless the time limit ends earlier. */
const SEEDS_MAX = { core: 100_000, full: 1_500, formation: 1_500, recovery: 1_500 }

export interface MutantOptions {
  readonly first: number
  readonly jobs: number
  /** Number of random bugs, without the rare ones. All bugs, including the rare ones, if undefined. */
  readonly sample: number | undefined
  /** Only bugs whose name contains this text. */
  readonly only: string
  /** Real time for each bug. */
  readonly limitMs: number
}

export async function runMutants(options: MutantOptions): Promise<number> {
  const { first, jobs, limitMs, sample, only } = options
  const random = new SeededRandom(first)
  const matching = MUTANTS.filter(
    ({ name, layer }) =>
      `${layer}: ${name}`.includes(only) && (sample === undefined || !RARE.has(name)),
  )
  const drawn = matching.map((mutant) => [random.next(), mutant] as const)
  const chosen = drawn.sort((a, b) => a[0] - b[0]).slice(0, sample)
  console.log(`${chosen.length} planted bugs (npm run sim -- --mutants --seed ${first})`)
  using workspace = new MutantWorkspace(process.cwd())
  const verdicts: Verdict[] = []
  for (const [, mutant] of chosen) {
    const trial = { seeds: SEEDS_MAX[mutant.layer], first, jobs, limitMs }
    const verdict = await workspace.try(mutant, trial)
    verdicts.push(verdict)
    const { outcome, reason } = verdict
    console.log(`${outcome}: ${mutant.layer}: ${mutant.name} (${verdict.seeds} seeds)`)
    if (reason !== '') console.log(`  ${reason.slice(0, 200)}`)
  }
  const killed = verdicts.filter(({ outcome }) => outcome === 'killed').length
  const survivors = verdicts.filter(({ outcome }) => outcome !== 'killed')
  console.log(`${killed} of ${verdicts.length} planted bugs found`)
  for (const { mutant, outcome } of survivors) console.log(`  ${outcome}: ${mutant.name}`)
  return verdicts.length > 0 && survivors.length === 0 ? 0 : 1
}

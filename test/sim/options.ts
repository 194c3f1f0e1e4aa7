import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { LAYER_NAMES, type LayerName } from './layers.ts'

export const USAGE = `Simulates clusters in virtual time, injects faults generated from a seed, and checks invariants.

To run 10,000 new seeds, replay one seed, or replay it with a trace:

  npm run sim -- --layer core --seeds 10000
  npm run sim -- --layer full --seed 123
  npm run sim -- --layer full --seed 123 --trace

  --layer NAME        core (default): Raft only, with simulated disks and networks, for thousands of steps per seed;
                      core-rollback: like core, but disks are also restored to earlier states;
                      leases: Raft with read leases and calling-thread reads, under rapid faults and clock errors;
                      pauses: the same with virtual machines whose clocks stop, and each setting of readLeases;
                      pauses-control: the same pauses with readLeases: true, which have to cause stale reads;
                      full: complete nodes with SQLite, storage, server and driver;
                      formation: complete nodes that start in any order, change addresses and lose their disks;
                      transactions: short runs of complete nodes, with most transactions in application threads;
                      page-cache: like transactions, but the applications are guests with small page caches;
                      online: long writes beside small ones, with a fault in each phase;
                      deployment: service instances that are replaced, scaled and restarted;
                      recovery: an operator recovers the wrong node, recovers twice, or recovers at the wrong time;
                      rollback: complete nodes, one of which is restored from a disk snapshot;
                      rollback-control: the same seeds as rollback, without the restore;
                      fleet: two or three complete clusters, with databases moving between them
  --seeds N           number of consecutive seeds to run (default: 100, or 1 with --seed)
  --seed S            first seed (default: a new seed, which is printed)
  --trace             print each event (single seed only)
  --seconds-limit T   stop starting new seeds after T seconds
  --jobs J            number of parallel processes (default: one per core)
  --fail-fast         stop at the first failing seed
  --mutants           inject known bugs into a copy of the source, one at a time, and report which are detected
  --sample N          test N random mutants, chosen from those that the simulator detects within a few seeds
  --only TEXT         test only mutants whose name, layer or test file contains TEXT

One in every hundred seeds runs twice to verify determinism. The final report shows how often each type of fault and event
occurred. A large batch fails if any type never occurred. The exit code is 1 if anything failed.
`

export interface SimOptions {
  readonly help: boolean
  readonly layer: LayerName
  readonly first: number
  readonly seeds: number
  readonly trace: boolean
  readonly limitMs: number
  readonly jobs: number
  readonly failFast: boolean
  readonly mutants: boolean
  readonly sample: number | undefined
  readonly only: string
}

/** Throws an `Error` that says which option is wrong. */
export function readOptions(args: readonly string[]): SimOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      layer: { type: 'string', default: 'core' },
      seeds: { type: 'string' },
      seed: { type: 'string' },
      trace: { type: 'boolean', default: false },
      'seconds-limit': { type: 'string' },
      jobs: { type: 'string' },
      'fail-fast': { type: 'boolean', default: false },
      mutants: { type: 'boolean', default: false },
      sample: { type: 'string' },
      only: { type: 'string', default: '' },
    },
  })
  const layer = LAYER_NAMES.find((name) => name === values.layer)
  if (layer === undefined) {
    throw new Error(`--layer is one of ${LAYER_NAMES.join(', ')}, not ${values.layer}`)
  }
  const seeds = whole('--seeds', values.seeds) ?? (values.seed === undefined ? 100 : 1)
  if (values.trace && seeds !== 1) {
    throw new Error('--trace is for one seed: name it with --seed')
  }
  return {
    help: values.help,
    layer,
    first: whole('--seed', values.seed) ?? 1 + (Date.now() % 1_000_000_000),
    seeds,
    trace: values.trace,
    limitMs: (whole('--seconds-limit', values['seconds-limit']) ?? 1_000_000) * 1000,
    jobs: whole('--jobs', values.jobs) ?? availableParallelism(),
    failFast: values['fail-fast'],
    mutants: values.mutants,
    sample: whole('--sample', values.sample),
    only: values.only,
  }
}

function whole(name: string, text: string | undefined): number | undefined {
  if (text === undefined) {
    return undefined
  }
  const value = Number(text)
  if (!Number.isSafeInteger(value) || value < 1) {
    throw new Error(`${name} is a whole number from 1, not ${text}`)
  }
  return value
}

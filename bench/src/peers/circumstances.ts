// `--with`: ordinary circumstances that may slow quorumlite down. Each gets a cluster of its own,
// which is compared with the cluster that has none.

/** What sets a cluster apart from one with default settings. */
export interface Conditions {
  /** The number of further tables, which no load uses. */
  readonly tables?: number
  /** The data of each load is this many times the page memory. */
  readonly dataPerMemory?: number
  /** The number of processes that open the directory of each node. */
  readonly processes?: number
  /** The time that each read of LevelDB takes during a slice. */
  readonly readMs?: number
  /** The CPU time that each node's process may use during a slice. */
  readonly cores?: number
  /** All processes restart before each slice. */
  readonly restarts?: true
}

export interface Circumstance extends Conditions {
  /** The text of the command line, such as `tables=600`. */
  readonly name: string
  /** The lowest acceptable rate, as a share of the rate without the circumstance. */
  readonly rateBar: number | null
  /** The highest acceptable delay of the event loop, as a multiple of that without it. */
  readonly delayBar: number | null
}

export const CIRCUMSTANCES_HELP = `  tables=N      add N unused tables
  data=N        make each workload's data N times the size of page memory
  processes=N   run N processes per machine
  read-ms=N     like data=3, with a disk read latency of N ms
  cores=N       limit each process to N cores, such as 0.25 (requires root and cgroups)
  restart       restart all processes before each round`

/** Returns undefined if the text names no circumstance. */
export function parseCircumstance(name: string): Circumstance | undefined {
  if (name === 'restart') return { name, restarts: true, rateBar: null, delayBar: null }
  const [, kind, digits] = /^([a-z-]+)=(\d+(?:\.\d+)?)$/.exec(name) ?? []
  const value = Number(digits)
  if (value === 0 || (kind !== 'cores' && !Number.isInteger(value))) return undefined
  switch (kind) {
    case 'tables':
      return { name, tables: value, rateBar: 0.8, delayBar: 2 }
    case 'data':
      return { name, dataPerMemory: value, rateBar: 0.6, delayBar: 2 }
    case 'processes':
      return { name, processes: value, rateBar: 0.6, delayBar: 2 }
    case 'read-ms':
      return { name, readMs: value, dataPerMemory: 3, rateBar: null, delayBar: 2 }
    case 'cores':
      return { name, cores: value, rateBar: 0.5, delayBar: null }
    default:
      return undefined
  }
}

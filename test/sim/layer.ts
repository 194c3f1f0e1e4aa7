// The interface of a layer of the simulator: it runs one seed.

export interface SeedResult {
  readonly seed: number
  /** The error, if the seed failed. */
  readonly failure: string | undefined
  readonly hash: string
  readonly counts: Readonly<Record<string, number>>
}

export interface Layer {
  readonly name:
    | 'core'
    | 'core-rollback'
    | 'leases'
    | 'pauses'
    | 'pauses-control'
    | 'full'
    | 'transactions'
    | 'page-cache'
    | 'online'
    | 'formation'
    | 'deployment'
    | 'recovery'
    | 'rollback'
    | 'rollback-control'
    | 'fleet'
  /** A batch of at least `seeds` seeds fails if one of these counters stays at zero. */
  readonly coverage: readonly { readonly seeds: number; readonly counters: readonly string[] }[]
  /** Minimum counts for every single seed. */
  readonly floors: Readonly<Record<string, number>>
  /** A seed that takes longer (in real time) is considered to hang. */
  readonly seedLimitMs: number
  run(seed: number, write?: (line: string) => void): Promise<SeedResult>
}

import { mutantsOf, type Mutant } from './mutant.ts'

export const RECOVERY_MUTANTS: readonly Mutant[] = mutantsOf('recovery', {
  'a recovered node starts beside a cluster that has more': [
    ['node/src/formation/recovered-start.ts', 'if (working) await', 'if (working && !own) await'],
    ['node/src/formation/recovered-start.ts', 'if (better) await', 'if (better && !own) await'],
  ],
  'a client is not told that its writes are lost': [
    'client/src/connections/position-tracker.ts',
    'if (fork && isContained(latest.index, this.#term, fork)) return',
    'if (fork && isContained(0, this.#term, fork)) return',
  ],
  'a node forgets its end': [
    'node/src/formation/store-end-reason.ts',
    'if (end) await storage',
    "if (end?.code === 'REMOVED') await storage",
  ],
  'separately recovered nodes both continue': [
    'node/src/formation/timeline-rules.ts',
    'return rank < 0 || (rank === 0 && own.timeline! < other.timeline!)',
    'return rank < -3',
  ],
  'writes of an ended timeline are not reported': [
    'node/src/formation/timeline-rules.ts',
    'return lead === 0 || (lead > 0 && mayHaveMore(other, own))',
    'return lead === 0',
  ],
  'a recovery keeps revoked tokens': [
    'node/src/recovery/begin-timeline.ts',
    'tokens: keepTokens ?',
    'tokens: keepTokens || gap > 0 ?',
  ],
})

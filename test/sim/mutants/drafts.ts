// Planted bugs in drafts, the commits that are too large for memory.

import { type Mutant, mutantsOf } from './mutant.ts'

const STATE = 'node/src/replica/state-machine/state-machine.ts'

export const DRAFT_MUTANTS: readonly Mutant[] = mutantsOf('full', {
  'a draft outlives its term': [
    STATE,
    'if (entry.term !== this.appliedTerm) this.databases.endAllDrafts()',
    '',
  ],
  'the adoption of a draft records no result': [
    STATE,
    'this.#complete(entry, adopt.request, adopt.result)',
    '',
  ],
  'a checkpoint forgets its drafts': [
    STATE,
    '...this.databases.encodeDrafts(),',
    '...this.databases.encodeDrafts(), drafts: [],',
  ],
  'a snapshot lacks the pages of a draft': [
    'node/src/replica/snapshot/snapshot-sender.ts',
    'storedDatabases(state)',
    'storedDatabases({ ...state, drafts: [] })',
  ],
  'a checkpoint with an open draft covers the pages that are adopted later': [
    'node/src/replica/snapshot/page-diff.ts',
    'covered = beginIndex - 1',
    'covered += 0',
  ],
  'the leader holds its writer after the adoption of a draft': [
    'node/src/replica/apply/page-applier.ts',
    'if (epochs.term > 0) this.#abort(result.database.id)',
    '',
  ],
})

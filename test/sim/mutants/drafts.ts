// Mutants in drafts, the commits that are too large for memory.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const STATE = 'node/src/replica/state-machine/state-machine.ts'
const MEMBERS = 'node/src/replica/writes/draft-members.ts'

export const DRAFT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('full', {
    'a draft outlives its term': [STATE, 'if (isFirstOfTerm) this.databases.endAllDrafts()', ''],
    'the adoption of a draft records no result': [
      STATE,
      'this.#complete(entry, adopt.request, adopt.result)',
      '',
    ],
    'the leader holds its write lock after the adoption of a draft': [
      'node/src/replica/apply/page-applier.ts',
      'if (epochs.term > 0) this.#abort(result.database.id)',
      '',
    ],
  }),
  ...mutantsOfTests('test/unit/node/state-machine/drafts.test.ts', {
    'a draft is stored, but not listed or counted': {
      'a checkpoint forgets its drafts': [
        STATE,
        '...this.databases.encodeDrafts(),',
        '...this.databases.encodeDrafts(), drafts: [],',
      ],
    },
    'a draft ends with': {
      'a draft outlives the entry that drops it': [
        STATE,
        'if (draft) this.databases.endDraft(draft)',
        '',
      ],
      'a draft outlives its target': [
        'node/src/replica/state-machine/database-catalog.ts',
        'if (draft.target === database.id) this.endDraft(draft)',
        'void draft',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/writes/draft-writes.test.ts', {
    'no part is proposed if the disk': {
      'a draft begins although the leader lacks the disk': [
        MEMBERS,
        'this.requireOwnRoom(pages)',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/snapshot/page-diff.test.ts', {
    'gets the adopted pages, and no others': {
      'a checkpoint with an open draft covers the pages that are adopted later': [
        'node/src/replica/snapshot/page-diff.ts',
        'covered = beginIndex - 1',
        'covered += 0',
      ],
      'a peer keeps the commits that an adoption has undone': [
        'node/src/replica/snapshot/page-diff.ts',
        'hasAnyPage(targetChanges, firstPgno, lastPgno)',
        'hasAnyPage(targetChanges, firstPgno, 0)',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/archive/changing-target.test.ts', {
    'a page stream that spans an adoption': {
      'a draft ignores the commits of its target': [
        STATE,
        'addPages(changes, pgno, pgno)',
        'void pgno',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/writes/large-commits.test.ts', {
    'a node that gets a snapshot with an open draft adopts it from the log': {
      'a snapshot lacks the pages of a draft': [
        'node/src/replica/snapshot/snapshot-sender.ts',
        'storedDatabases(state)',
        'storedDatabases({ ...state, drafts: [] })',
      ],
    },
    'a recovery keeps an adopted draft of the log, and drops an open one': {
      'a draft outlives a recovery': ['node/src/recovery/begin-timeline.ts', 'drafts: [],', ''],
    },
    'one for which a follower lacks the disk': {
      'a draft begins although a follower lacks the disk': [
        MEMBERS,
        'if (disk) requireRoom',
        'if (disk && id < 0) requireRoom',
      ],
    },
  }),
]

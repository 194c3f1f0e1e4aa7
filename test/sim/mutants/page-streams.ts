// Mutants in the streams of commits and pages.

import { type Mutant, mutantsOfTests } from './mutant.ts'

const STREAM = 'node/src/server/commit-stream.ts'

export const PAGE_STREAM_MUTANTS: readonly Mutant[] = [
  ...mutantsOfTests('test/integration/page-streams/commits.test.ts', {
    'pages need the role admin': {
      'a grant covers an earlier database of its name': [
        STREAM,
        ' || !this.replica.state.databases.get(database.id)',
        '',
      ],
    },
    'a stream leaves a node': {
      'a node that is cut off keeps its streams of commits': [
        STREAM,
        "if (end !== 'full' && records.length === 0) this.#assertCurrent()",
        '',
      ],
    },
    'the log is kept for a minute': {
      'an idle node keeps its history for ever': [
        'node/src/replica/checkpoint/checkpointer.ts',
        ' || retention.isDue',
        '',
      ],
    },
    'a draft that its leader never finishes': {
      'a stream of commits omits the end of a draft': [
        'node/src/replica/apply/commit-history.ts',
        'if (ended?.length)',
        'if (ended?.length === -1)',
      ],
    },
  }),
]

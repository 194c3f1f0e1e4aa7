import { mutantsOf, mutantsOfTests, type Mutant } from './mutant.ts'

export const DEPLOYMENT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('deployment', {
    'a node stops before the others know that it has no vote': [
      'node/src/replica/membership/membership-reconciler.ts',
      'await proposer.waitUntilSpread()',
      'void proposer',
    ],
    'a leader stops without handing over its own vote': [
      'node/src/lifecycle/graceful-stop.ts',
      'leader === nodeId && leadership.transfers.hasStayingSuccessor',
      'leader === nodeId && nodeId < 0',
    ],
    'a node with joinOnly founds a cluster': [
      'node/src/formation/formation-plan.ts',
      'if (joinOnly) {',
      'if (joinOnly && size < 0) {',
    ],
    'a lent vote does not return': [
      'node/src/replica/membership/role-assignment.ts',
      'next.holdsVoteOf : voter.nodeId',
      'next.holdsVoteOf : 0',
    ],
  }),
  ...mutantsOfTests('test/unit/storage/directory-lock.test.ts', {
    'is locked without the help of LevelDB': {
      "only LevelDB's lock guards the storage": [
        'storage/src/directory-lock.ts',
        "if (socket === 'taken') throw locked(location, new Error('its socket is in use'))",
        "if (socket === 'taken') return { [Symbol.dispose]: () => undefined }",
      ],
    },
  }),
]

// Planted bugs in the takeover of an application's file.

import { type Mutant, mutantsOfTests } from './mutant.ts'

const TAKEOVER = 'quorumlite/src/register/takeover.ts'

export const TAKEOVER_MUTANTS: readonly Mutant[] = mutantsOfTests(
  'test/integration/register/takeover.test.ts',
  {
    'loses no write if the instance with the file pauses': {
      'a late import replaces the database': [TAKEOVER, 'ifEmpty: true', 'ifEmpty: false'],
      'an application starts before all have said whether they have a file': [
        TAKEOVER,
        'isEmpty && silent >= 0',
        'isEmpty && silent >= 9',
      ],
    },
  },
)

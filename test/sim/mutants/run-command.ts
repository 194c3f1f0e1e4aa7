// Planted bugs in `quorumlite run`. `npm run sim -- --mutants --only /run/` tries them all.
// A test that starts supervisors as processes needs `mutantsOfProcessTests`.

import type { Mutant } from './mutant.ts'

export const RUN_COMMAND_MUTANTS: readonly Mutant[] = []

// Release 0.3 (cluster version 3) does not record where terms begin. Its nodes have checkpoints at
// different indexes, so their lists of terms only agree if all begin at the entry that raises the
// cluster version.

import type { VersionRules } from '../state-machine/version-rules.ts'
import { RULES as NEXT_RULES } from './release-0-4.ts'

export const RULES: VersionRules = { ...NEXT_RULES, recordsTermStarts: false }

import type { Attack } from './attack.ts'
import { RESOURCE_ATTACKS } from './resource-attacks.ts'

export const ATTACKS: readonly Attack[] = [RESOURCE_ATTACKS].flat()

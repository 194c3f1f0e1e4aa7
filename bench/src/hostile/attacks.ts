import type { Attack } from './attack.ts'
import { ENGINE_ATTACKS } from './engine-attacks.ts'
import { PEER_ATTACKS } from './peer-attacks.ts'
import { PORT_ATTACKS } from './port-attacks.ts'
import { REQUEST_ATTACKS } from './request-attacks.ts'
import { RESOURCE_ATTACKS } from './resource-attacks.ts'

export const ATTACKS: readonly Attack[] = [
  PEER_ATTACKS,
  PORT_ATTACKS,
  RESOURCE_ATTACKS,
  ENGINE_ATTACKS,
  REQUEST_ATTACKS,
].flat()

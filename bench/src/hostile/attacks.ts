import type { Attack } from '@quorumlite/harness/hostile/attack'
import { PORT_ATTACKS } from '@quorumlite/harness/hostile/port-attacks'
import { ENGINE_ATTACKS } from './engine-attacks.ts'
import { PEER_ATTACKS } from './peer-attacks.ts'
import { REQUEST_ATTACKS } from './request-attacks.ts'
import { RESOURCE_ATTACKS } from './resource-attacks.ts'
import { TENANT_ATTACKS } from './tenant-attacks.ts'

export const ATTACKS: readonly Attack[] = [
  PEER_ATTACKS,
  PORT_ATTACKS,
  RESOURCE_ATTACKS,
  ENGINE_ATTACKS,
  REQUEST_ATTACKS,
  TENANT_ATTACKS,
].flat()

// Runs one attack on a service for its time, and reports the outcomes of its requests.

import { setTimeout as pause } from 'node:timers/promises'
import { serveFork } from '../load/load.ts'
import { SERVICE_ATTACKS } from './service-attacks.ts'
import { ServiceTarget, type ServiceTargetSettings } from './service-target.ts'
import { SYNC_ATTACKS } from './sync-attacks.ts'

export interface ServiceAttackSettings extends ServiceTargetSettings {
  /** The name of an attack. */
  readonly attack: string
}

await serveFork<ServiceAttackSettings>(async ({ attack, ...settings }) => {
  const target = new ServiceTarget(settings)
  const running = [...SERVICE_ATTACKS, ...SYNC_ATTACKS]
    .find(({ name }) => name === attack)!
    .run(target)
  const end = pause(settings.seconds * 1000)
  await Promise.race([end, running.then(() => end)])
  return target.outcomes
})

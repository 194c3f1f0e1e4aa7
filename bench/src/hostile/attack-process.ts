// Runs attacks at the same time, and reports the outcomes of their requests.

import { setTimeout as pause } from 'node:timers/promises'
import { serveFork } from '../load/load.ts'
import { Target, type TargetSettings } from './attack.ts'
import { ATTACKS } from './attacks.ts'

export interface AttackSettings extends TargetSettings {
  readonly names: readonly string[]
}

await serveFork<AttackSettings>(async (settings) => {
  const target = new Target(settings)
  const attacks = ATTACKS.filter(({ name }) => settings.names.includes(name))
  await Promise.all([pause(settings.seconds * 1000), ...attacks.map(({ run }) => run(target))])
  return target.outcomes
})

// Runs attacks at the same time, and reports the outcomes of their requests.

import { setTimeout as pause } from 'node:timers/promises'
import { QuorumliteError } from '@quorumlite/wire'
import { serveFork } from '../load/load.ts'
import { Target, type TargetSettings } from './attack.ts'
import { ATTACKS } from './attacks.ts'

export interface AttackSettings extends TargetSettings {
  readonly names: readonly string[]
}

await serveFork<AttackSettings>(async (settings) => {
  const target = new Target(settings)
  const attacks = ATTACKS.filter(({ name }) => settings.names.includes(name))
  const runs = attacks.map(({ name, run }) =>
    run(target).catch((error: unknown) => {
      if (!(error instanceof QuorumliteError)) throw error
      target.outcomes[`attack '${name}' ended early by ${error.code}`] = 1
    }),
  )
  await Promise.all([pause(settings.seconds * 1000), ...runs])
  return target.outcomes
})

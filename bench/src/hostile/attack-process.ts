// Runs attacks at the same time, and reports the outcomes of their requests.

import { setTimeout as pause } from 'node:timers/promises'
import { Target, type TargetSettings } from '@quorumlite/harness/hostile/attack'
import { QuorumliteError } from '@quorumlite/wire'
import { serveFork } from '../load/load.ts'
import { ATTACKS } from './attacks.ts'

export interface AttackSettings extends TargetSettings {
  readonly names: readonly string[]
}

/** Attacks that delay each other are cut off this long after their time. A single one completes, or its rest would disturb the next. */
const COMPLETION_MS = 40_000

await serveFork<AttackSettings>(async (settings) => {
  const target = new Target(settings)
  const attacks = ATTACKS.filter(({ name }) => settings.names.includes(name))
  const runs = attacks.map(({ name, run }) =>
    run(target).catch((error: unknown) => {
      if (!(error instanceof QuorumliteError)) throw error
      target.outcomes[`attack '${name}' ended early by ${error.code}`] = 1
    }),
  )
  await pause(settings.seconds * 1000)
  const completed = Promise.all(runs)
  await (runs.length > 1 ? Promise.race([completed, pause(COMPLETION_MS)]) : completed)
  return target.outcomes
})

// A service on better-sqlite3 with clients at all gates, while its machines fail at random.
//
// @module-tag linux

import * as fs from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { expect, onTestFailed, test } from 'vitest'
import { SeededRandom } from '../../../sim/random.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { Clients } from './support/clients.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { listFiles, query } from './support/files.ts'
import type { Machine } from './support/machine.ts'

const MODES = ['wal', 'delete']
const FAULTS_PER_MODE = scaled(16, { nightly: 200 }) / MODES.length
const SECTOR_BYTES = 512

test.runIf(CAN_RUN).each(MODES)(
  'the history is linearizable with journal_mode=%s',
  async (mode) => {
    const deployment = await Deployment.forTest(3, { env: { JOURNAL_MODE: mode } })
    const { machines } = deployment
    let [primary] = await deployment.start()
    using clients = new Clients(machines)
    const random = new SeededRandom(SEED * MODES.length + MODES.indexOf(mode))
    const faults = Object.entries(faultsOf(deployment, clients, random))
    const story: string[] = []
    onTestFailed(() => console.log(story.join('\n')))

    while (story.length < FAULTS_PER_MODE) {
      const [name, inject] = random.pick(faults)
      // The start of a supervisor takes most of the time, so those faults are half as frequent.
      if (/^(power loss|kill of (both|the supervisor))/.test(name) && random.chance(0.5)) continue
      const victim =
        random.chance(0.7) || name.endsWith('program') ? primary : random.pick(machines)
      story.push(
        `${new Date().toISOString()} ${name}: ${victim.name}, with ${primary.name} as primary`,
      )
      await inject(victim)
      await clients.progress()
      ;[primary] = await deployment.settled()
    }

    await clients.verify(primary)
    await Promise.all(machines.map((machine) => machine.stop()))
    for (const { directory } of machines)
      expect(query(directory, 'pragma integrity_check')).toBe('ok')
    const count = (outcome: string) => clients.history.filter((it) => it.outcome === outcome).length
    console.log(
      `${mode}: ${story.length} faults, ${count('committed')} answers, ${count('open')} writes without one`,
    )
  },
)

/** Each fault resolves when its cause is over. */
function faultsOf(
  deployment: Deployment,
  clients: Clients,
  random: SeededRandom,
): Record<string, (victim: Machine) => Promise<unknown>> {
  const { machines } = deployment
  /** A fault lasts until the others have got over it, or ends at any step of their reaction. */
  const last = (victim: Machine): Promise<void> =>
    random.chance(0.5)
      ? clients.progress(machines.filter((it) => it !== victim))
      : pause(random.below(3_000))

  const freeze = async (victim: Machine, withProgram: boolean): Promise<void> => {
    victim.freeze()
    if (withProgram) victim.signalProgram('SIGSTOP')
    await last(victim)
    if (withProgram) victim.signalProgram('SIGCONT')
    victim.resume()
  }
  const isolate = async (victim: Machine, isSilent: boolean): Promise<void> => {
    await victim.cut(deployment.portsOf('node', 'forward'), isSilent)
    await last(victim)
    await victim.cut([])
  }
  const killBoth = (victim: Machine): Promise<void> => {
    victim.signalProgram('SIGKILL')
    return victim.kill()
  }
  const losePower = async (victims: readonly Machine[]): Promise<void> => {
    const earlier = victims.map(({ directory }) => ({ directory, files: readFiles(directory) }))
    await clients.progress()
    await Promise.all(victims.map(killBoth))
    for (const { directory, files } of earlier) damage(directory, files, random)
    for (const victim of victims) victim.start()
  }

  return {
    'kill of the program': async (victim) => victim.signalProgram('SIGKILL'),
    'kill of the supervisor': (victim) => victim.kill().then(() => victim.start()),
    'kill of both': (victim) => killBoth(victim).then(() => victim.start()),
    'freeze of the program': async (victim) => {
      victim.signalProgram('SIGSTOP')
      await pause(random.below(1_000))
      victim.signalProgram('SIGCONT')
    },
    'freeze of the supervisor': (victim) => freeze(victim, false),
    'freeze of both': (victim) => freeze(victim, true),
    'partition with resets': (victim) => isolate(victim, false),
    'silent partition': (victim) => isolate(victim, true),
    'partition of some ports': async (victim) => {
      await victim.cut(random.some(deployment.portsOf('node', 'forward'), 0.5), random.chance(0.5))
      await pause(random.below(4_000))
      await victim.cut([])
    },
    'power loss': (victim) => losePower([victim]),
    'power loss of several': (victim) =>
      losePower(machines.filter((it) => it === victim || random.chance(0.6))),
  }
}

function readFiles(directory: string): Map<string, Buffer> {
  const files = new Map<string, Buffer>()
  for (const name of fs.readdirSync(directory)) {
    try {
      files.set(name, fs.readFileSync(join(directory, name)))
    } catch {
      // A journal has just been deleted.
    }
  }
  return files
}

/** Treats all files as unsynced: each one is kept, lost, set back, cut short or torn. */
function damage(directory: string, earlier: Map<string, Buffer>, random: SeededRandom): void {
  for (const name of new Set([...listFiles(directory), ...earlier.keys()])) {
    const path = join(directory, name)
    const old = earlier.get(name) ?? Buffer.alloc(0)
    const stats = fs.statSync(path, { throwIfNoEntry: false })
    const fault = random.pick(['kept', 'lost', 'set back', 'cut short', 'torn', 'torn'] as const)
    if (fault === 'lost') fs.rmSync(path, { force: true })
    if (fault === 'set back') fs.writeFileSync(path, old)
    if (fault === 'cut short' && stats) fs.truncateSync(path, random.below(stats.size + 1))
    if (fault === 'torn' && stats) {
      const bytes = fs.readFileSync(path)
      for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
        const sector = bytes.subarray(at, at + SECTOR_BYTES)
        if (random.chance(0.5)) sector.fill(0).set(old.subarray(at, at + sector.length))
      }
      fs.writeFileSync(path, bytes)
      fs.utimesSync(path, stats.atime, stats.mtime)
    }
  }
}

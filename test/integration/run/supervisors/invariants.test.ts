// Regression tests for the three invariants in the README of @quorumlite/run.
//
// @module-tag linux

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { NODE_RESERVE_BYTES } from '../../../../packages/extensions/run/src/directory/file-system.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { createFiles, listFiles, longPath, readQuarantined } from './support/files.ts'
import { canRunUnder, type Machine, type StartOptions, WITHOUT_ROOT } from './support/machine.ts'

const env = { DRIVER: '' }
/** These start three machines, or wait for several timeouts. */
const NIGHTLY = { tags: ['nightly'] }

async function startOne(options: StartOptions = {}) {
  const deployment = await Deployment.forTest(1, { env, wrapper: options.wrapper ?? [] })
  const [machine] = deployment.machines
  await machine.start(options).serves()
  return { deployment, machine }
}

/** Mounts a tmpfs for the rest of the test, and returns false if this user may not. */
function mountTmpfs(directory: string, size: string): boolean {
  fs.mkdirSync(directory)
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory])
  if (status === 0) onTestFinished(() => void execFileSync('umount', ['--lazy', directory]))
  return status === 0
}

function untilReady(machine: Machine, isReady = true): Promise<void> {
  return expect.poll(() => machine.isReady()).toBe(isReady)
}

describe.runIf(CAN_RUN)('a file that the cluster has not stored', () => {
  test('survives a restore that removes its directory', async () => {
    const { deployment, machine } = await startOne({ flags: ['--exclude', '*.local'] })
    await deployment.program('export', deployment.path('earlier'))
    await machine.write('newer/only.local', 'precious')
    await deployment.program('restore', deployment.path('earlier'))
    const preserved = join(machine.dataDir, 'run/excluded')
    const texts = listFiles(preserved).map((it) => fs.readFileSync(join(preserved, it), 'utf8'))
    expect(texts).toEqual(['precious'])
  })

  test('is imported if the primary stops excluding it', NIGHTLY, async () => {
    const { deployment, machine } = await startOne({ flags: ['--exclude', 'media/'] })
    await machine.write('media/photo')
    await machine.stop()
    await machine.start().serves()
    await machine.logs('they may be out of date: media/photo')
    await deployment.program('export', deployment.path('copy'))
    expect(listFiles(deployment.path('copy'))).toContain('media/photo')
  })

  test('stays on a secondary if it is too large to quarantine', NIGHTLY, async () => {
    const [primary, secondary] = await (await Deployment.forTest(3, { env })).start()
    const note = join(secondary.directory, 'note')
    await primary.write('note', 'first')
    await expect.poll(() => fs.existsSync(note) && fs.readFileSync(note, 'utf8')).toBe('first')
    fs.truncateSync(note, 1.1e9)
    await primary.write('note', 'second')
    await secondary.logs('are too large to quarantine: note')
    expect(fs.statSync(note).size).toBe(1.1e9)
    fs.rmSync(note)
    await expect.poll(() => secondary.metric('secondary')).toBe(1)
  })

  test('stays on a new primary if it is too large to quarantine', NIGHTLY, async () => {
    const deployment = await Deployment.forTest(3, { env })
    const [primary, secondary] = await deployment.start()
    const note = join(secondary.directory, 'note')
    await primary.write('note', 'first')
    await expect.poll(() => fs.existsSync(note) && fs.readFileSync(note, 'utf8')).toBe('first')
    fs.truncateSync(note, 1.1e9)
    const move = deployment.command(['program', 'move', secondary.name])
    await secondary.logs('are too large to quarantine: note')
    expect(secondary.log).toContain('was modified while the program was not running')
    expect(fs.statSync(note).size).toBe(1.1e9)
    fs.rmSync(note)
    await move
    expect(await secondary.read('note')).toBe('first')
  })

  test('stays in place if another machine stops excluding it', NIGHTLY, async () => {
    const deployment = await Deployment.forTest(3, { env })
    for (const machine of deployment.machines) machine.start({ flags: ['--exclude', 'media/'] })
    const [owner, other] = await deployment.settled()
    await owner.write('media/film')
    const film = join(owner.directory, 'media/film')
    fs.truncateSync(film, 1.1e9)
    await other.stop()
    await deployment.start()
    await deployment.program('move', other.name)
    await owner.logs('no longer excluded')
    await other.write('note')

    await owner.kill()
    await owner.start().failsWith('no longer excluded')
    expect(fs.statSync(film).size).toBe(1.1e9)
    fs.renameSync(film, deployment.path('film'))
    await deployment.start()
  })
})

describe.runIf(CAN_RUN)('the node keeps running', () => {
  test.runIf(canRunUnder(WITHOUT_ROOT))('with files that cannot be read', async () => {
    const { deployment, machine } = await startOne({ wrapper: WITHOUT_ROOT })
    const longest = longPath(machine.directory, 4_094)
    await machine.write(longest, 'kept')
    await expect(machine.request('/unreadable/private')).rejects.toThrow('502')
    await machine.logs('permission denied: private')
    expect(await machine.read(longest)).toBe('kept')
    expect(readQuarantined(machine, 'private')).toEqual(['private'])

    await expect(machine.write(longPath(machine.directory, 4_500))).rejects.toThrow('502')
    await machine.logs('the absolute path is longer than 4095 bytes')
    expect(await machine.read(longest)).toBe('kept')

    // Such a path must not prevent backups either.
    const fitting = `${machine.directory.slice(0, -1)}__`
    await deployment.program('export', fitting)
    expect(fs.readFileSync(join(fitting, longest), 'utf8')).toBe('kept')
    const { err } = await deployment.command(['program', 'export', `${fitting}_`])
    expect(err).toContain(`at most ${fitting.length} bytes long`)
  })

  test("if the files do not fit on a secondary's only disk", NIGHTLY, async ({ skip }) => {
    const deployment = await Deployment.forTest(3, { env })
    const [primary, small] = await deployment.start()
    await small.stop()
    const disk = deployment.path('disk')
    skip(!mountTmpfs(disk, '1g'), 'this user may not mount a tmpfs')
    for (const directory of [small.directory, small.dataDir]) {
      const moved = join(disk, basename(directory))
      execFileSync('cp', ['-a', directory, moved])
      execFileSync('mount', ['--bind', moved, directory])
      onTestFinished(() => void execFileSync('umount', ['--lazy', directory]))
    }
    await deployment.start()
    const { blocks, bfree, bsize } = fs.statfsSync(disk)
    const sizeBytes = (blocks - bfree) * bsize + NODE_RESERVE_BYTES - 2 ** 20
    execFileSync('mount', ['-o', `remount,size=${sizeBytes}`, disk])

    await primary.write('note', 'waits')
    await small.logs('The restore has paused, so that the node can keep running')
    execFileSync('mount', ['-o', 'remount,size=1g', disk])
    await deployment.settled()
    await deployment.program('move', small.name)
    expect(await small.read('note')).toBe('waits')
  })

  test('with a program that keeps crashing, whose backoff survives a step-down', async () => {
    const [machine] = (await Deployment.forTest(1, { env: { ...env, IS_BROKEN: '1' } })).machines
    const delaysMs = (): number[] =>
      Array.from(machine.log.matchAll(/restarting in (\d+) ms/g), ([, ms]) => Number(ms))
    await machine.start().logs('stepping down after 3 consecutive failures')
    await expect.poll(() => delaysMs().slice(0, 3)).toHaveLength(3)
    expect(delaysMs().slice(0, 3)).toEqual([500, 1_000, 4_000])
    expect(await machine.stop()).toBe(0)
  })

  test('with a second database that is not replicated', NIGHTLY, async () => {
    const options = { flags: ['--exclude', 'cache/'] }
    const { machine } = await startOne(options)
    await machine.kill()
    await machine.start(options).serves()
    await machine.request(`/open/${encodeURIComponent('cache/cache.db')}`)
    await machine.logs('cache.db, which is excluded and not replicated')
    expect(await machine.request('/check')).toBe('ok')
    expect(machine.programIds).toHaveLength(1)
  })
})

describe.runIf(CAN_RUN)('a machine is ready only if the program can serve', () => {
  test.each([
    { fault: 'unlisten', flags: [], reason: 'nothing is listening' },
    { fault: 'hang', flags: ['--app-health', '/health'], reason: 'GET /health timed out' },
  ])('after $fault', async ({ fault, flags, reason }) => {
    const { machine } = await startOne({ flags: [...flags, '--unhealthy-timeout', '3s'] })
    await untilReady(machine)
    machine.request(`/${fault}`).catch(() => undefined)
    await untilReady(machine, false)
    const isServing = await machine.metric('serving')
    // The program may have been restarted in the meantime.
    if (machine.programIds.length === 1) expect(isServing).toBe(0)
    await machine.logs(`--unhealthy-timeout (3 s): ${reason}`)
    await untilReady(machine)
    expect(await machine.request('/check')).toBe('ok')
  })

  test('and its status says so', async () => {
    const { deployment, machine } = await startOne({ flags: ['--unhealthy-timeout', '1h'] })
    await untilReady(machine)
    machine.request('/unlisten').catch(() => undefined)
    const status = async (): Promise<string> =>
      (await deployment.command(['program', 'status'])).out
    await expect.poll(status).toMatch(new RegExp(`${machine.name}\\W+unhealthy`))
    expect((await deployment.command(['program', 'move', machine.name])).err).toContain(
      '(state: unhealthy)',
    )
  })

  test('after the startup timeout', NIGHTLY, async () => {
    const flags = ['--app-health', '/missing', '--startup-timeout', '1s']
    const [machine] = (await Deployment.forTest(1, { env, flags })).machines
    await machine.start().logs('GET /missing returned status 500; restarting')
    expect(await machine.isReady()).toBe(false)
  })

  test('after the loss of its directory', NIGHTLY, async () => {
    const [machine] = (await Deployment.forTest(1, { env })).machines
    const { directory } = machine
    createFiles(directory)
    fs.chmodSync(directory, 0o750)
    if (process.getuid?.() === 0) fs.chownSync(directory, 1234, 4321)
    const { mode, uid, gid } = fs.statSync(directory)
    await machine.start().serves()
    await machine.kill()
    fs.rmSync(directory, { recursive: true })
    await machine.start().serves()
    expect(fs.statSync(directory)).toMatchObject({ mode, uid, gid })
    expect(fs.statSync(join(directory, 'note'))).toMatchObject({ uid, gid })
  })

  test('after its disk has filled up', NIGHTLY, async ({ skip }) => {
    const deployment = await Deployment.forTest(3, { env })
    for (const { directory } of deployment.machines)
      skip(!mountTmpfs(directory, '64m'), 'this user may not mount a tmpfs')
    const [full, other] = await deployment.start()
    execFileSync('mount', ['-o', 'remount,size=512k', full.directory])
    await full.logs('which has free disk space')
    await full.logs('the program has stopped')
    await other.write('large', 'x'.repeat(8_000))
    expect(await full.metric('primary')).toBe(0)
  })

  test('after an upgrade that has migrated the files and crashed', async () => {
    const deployment = await Deployment.forTest(1, { env })
    const [machine] = deployment.machines
    const former = { flags: ['--app-version', '1.9'] }
    await machine.start(former).serves()
    await deployment.program('export', deployment.path('backup'))
    await machine.stop()
    const broken = { MIGRATES: '1', IS_BROKEN: '1' }
    await machine.start({ flags: ['--app-version', '1.10'], env: broken }).logs('exit code 3')
    await machine.stop()

    await machine.start(former).logs('version 1.10 of the program has used the files')
    const restore = ['program', 'restore', deployment.path('backup')]
    expect((await deployment.command(restore)).err).toContain('no machine can run the program')
    expect(machine.programIds).toEqual([])
    expect(await machine.isReady()).toBe(false)
    await deployment.program('restore', deployment.path('backup'), '--app-version', '1.9')
    await expect(machine.read('migrated')).rejects.toThrow('ENOENT')
  })

  test('after a restore of archived files from a newer version', NIGHTLY, async () => {
    const newer = await Deployment.forTest(1, { env })
    const archive = newer.path('archive')
    const flags = ['--archive', archive, '--app-version', '2']
    await newer.machines[0].start({ flags }).serves()
    await newer.machines[0].write('migrated')
    expect(await newer.machines[0].stop()).toBe(0)

    const { deployment, machine } = await startOne({ flags: ['--app-version', '1'] })
    const { err } = await deployment.command(['program', 'restore', '--archive', archive])
    expect(err).toContain('no machine can run the program')
    await machine.logs('version 2 of the program has used the files')

    // An export records the version as well.
    const copy = deployment.path('copy')
    await deployment.program('export', copy)
    for (const source of [['--archive', archive], [copy]]) {
      const refused = await deployment.command([
        'program',
        'restore',
        ...source,
        '--app-version',
        '1',
      ])
      expect(refused.err).toContain('version 2 of the program has used these files')
    }
    expect(machine.programIds).toHaveLength(1)

    await deployment.program('restore', copy, '--app-version', '1', '--force')
    expect(await machine.read('migrated')).toBe('text')
    expect(listFiles(machine.directory)).not.toContain('.quorumlite-app-version')
  })
})

// The cluster is the truth, but nobody's files are deleted.
//
// @module-tag linux

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { describe, expect, onTestFinished, test } from 'vitest'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { createFiles, hashFiles, query, readQuarantined } from './support/files.ts'

/** Starts one machine that has imported its files, and has acknowledged a write. */
async function startMachine() {
  const deployment = await Deployment.forTest(1)
  const [machine] = deployment.machines
  const { directory } = machine
  createFiles(directory)
  const uploads = hashFiles(join(directory, 'uploads'))
  await machine.start().serves()
  await machine.request('/append/0/2')
  const expectAllData = async (): Promise<void> => {
    expect(await machine.request('/list/0')).toBe('1,2')
    expect(await machine.request('/file/note')).toBe('first')
    expect(hashFiles(join(directory, 'uploads'))).toEqual(uploads)
  }
  return { deployment, machine, directory, expectAllData }
}

describe.runIf(CAN_RUN)('the directory', () => {
  test('is refused if it has changed after a graceful shutdown, and the hint leads on', async () => {
    const { deployment, machine, directory, expectAllData } = await startMachine()
    expect(await machine.stop()).toBe(0)
    fs.writeFileSync(join(directory, 'note'), 'edited')
    const files = hashFiles(directory)
    for (let starts = 0; starts < 2; starts++)
      await machine.start().failsWith('was modified after the last graceful shutdown')
    expect(hashFiles(directory)).toEqual(files)

    fs.renameSync(directory, deployment.path('edited'))
    await machine.start().serves()
    await expectAllData()
    await deployment.program('restore', deployment.path('edited'))
    expect(await machine.request('/file/note')).toBe('edited')
  })

  test('is verified after a crash, and the files that differ are quarantined', async () => {
    const { machine, directory, expectAllData } = await startMachine()
    await machine.kill()
    const note = join(directory, 'note')
    const { atime, mtime } = fs.statSync(note)
    fs.writeFileSync(note, 'f\0\0st')
    fs.utimesSync(note, atime, mtime)
    fs.writeFileSync(join(directory, 'uploads/late'), 'not acknowledged')
    fs.truncateSync(join(directory, 'app.db-wal'), 100)
    await machine.start().serves()
    await expectAllData()
    expect(readQuarantined(machine, 'note')).toEqual(['f\0\0st'])
    expect(readQuarantined(machine, 'late')).toEqual(['not acknowledged'])
  })

  test('is reported when its disk is full, and a restore that fails quarantines nothing', async ({
    skip,
  }) => {
    const deployment = await Deployment.forTest(1)
    const [machine] = deployment.machines
    const { directory } = machine
    fs.mkdirSync(directory, { recursive: true })
    const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', directory])
    skip(mounted.status !== 0, 'this user may not mount a tmpfs')
    onTestFinished(() => void execFileSync('umount', ['--lazy', directory]))
    const leaveFree = (mib: number): void => {
      const { blocks, bfree, bsize } = fs.statfsSync(directory)
      const size = (blocks - bfree) * bsize + mib * 2 ** 20
      execFileSync('mount', ['-o', `remount,size=${size}`, directory])
    }
    createFiles(directory)
    const large = Buffer.alloc(3 * 2 ** 20, 1)
    fs.writeFileSync(join(directory, 'large'), large)
    await machine.start().serves()
    leaveFree(0.5)
    await machine.logs('is full')

    await machine.kill()
    fs.rmSync(join(directory, 'large'))
    leaveFree(1)
    await machine.start().logs('(retrying)')
    leaveFree(8)
    await machine.serves()
    expect(fs.readFileSync(join(directory, 'large'))).toEqual(large)
    expect(readQuarantined(machine, 'large')).toHaveLength(0)
  })

  test('is refused after a crash if it is another one', async () => {
    const { deployment, machine, directory } = await startMachine()
    await machine.kill()
    const other = deployment.path('other')
    createFiles(other, 'other')
    const files = hashFiles(other)
    await machine.start({ flags: ['--dir', other] }).failsWith('the cluster has not imported')
    expect(hashFiles(other)).toEqual(files)

    // Under the former name, it is refused because a file is too large to be quarantined.
    fs.renameSync(directory, deployment.path('former'))
    fs.renameSync(other, directory)
    fs.truncateSync(join(directory, 'note'), 2 ** 30 + 1)
    await machine.start().failsWith('was replaced with a different directory or volume')
    expect(fs.statSync(join(directory, 'note')).size).toBe(2 ** 30 + 1)
  })

  test('is restored if it is missing at the start, also after a restore that was cut off', async () => {
    const { machine, directory, expectAllData } = await startMachine()
    await machine.stop()
    fs.rmSync(directory, { recursive: true })
    expect(await machine.start({ scenario: 'dies with some blocks restored' }).exited).toBe(
      'SIGKILL',
    )
    await machine.start().serves()
    await expectAllData()
  })

  test('is restored if its volume goes while the program runs, or while it stops', async () => {
    const { deployment, machine, directory, expectAllData } = await startMachine()
    const loseVolume = (name: string): void => {
      machine.freeze()
      fs.renameSync(directory, deployment.path(name))
      fs.mkdirSync(directory)
      machine.resume()
    }
    loseVolume('first')
    await machine.stop()
    await machine.start().serves()
    await expectAllData()

    loseVolume('second')
    await machine.logs('was removed, replaced or unmounted')
    await expectAllData()
  })

  test('of a secondary is mended if it was changed, at a move and after a graceful shutdown', async () => {
    const deployment = await Deployment.forTest(3)
    createFiles(deployment.machines[0].directory)
    const [, moved, stopped] = await deployment.start()
    for (const { directory } of [moved, stopped]) {
      fs.writeFileSync(join(directory, 'note'), 'stray')
      fs.rmSync(join(directory, 'uploads/photo'))
    }
    expect
      .soft(await deployment.command(['program', 'move', moved.name]))
      .toMatchObject({ code: 0 })
    expect(await moved.request('/file/note')).toBe('first')
    expect(await stopped.stop()).toBe(0)
    await deployment.start()
    for (const machine of [moved, stopped]) {
      expect(readQuarantined(machine, 'note')).toEqual(['stray'])
      expect(fs.readdirSync(join(machine.directory, 'uploads'))).toEqual(['photo'])
    }
  })

  test('has its changes committed without any output', async () => {
    const { deployment, machine } = await startMachine()
    const snapshots = await machine.metric('snapshots_total')
    const exported = async (): Promise<string> => {
      const copy = makeDirectory('copy', deployment.path('.'))
      await deployment.program('export', copy)
      return query(copy, 'select max(value) from item')
    }
    // The supervisor passes the signal on, and the service then appends 12.
    machine.signal('SIGUSR2')
    await expect.poll(exported).toBe('12')
    expect(await machine.metric('snapshots_total')).toBeGreaterThan(snapshots)
  })

  test('does not hold up a stop for ever if another process keeps writing to it', async () => {
    const { machine, directory } = await startMachine()
    const script = `const bytes = Buffer.alloc(1 << 20)
      for (let i = 0; process.ppid === ${process.pid}; i++) {
        fs.writeFileSync('uploads/photo', bytes.fill(1 + (i % 255)), { flag: 'r+' })
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
      }`
    await using _writer = Subprocess.node(['-e', script], { cwd: directory })
    await machine.logs('the program is paused until these files stop changing: uploads/photo')
    machine.signal('SIGTERM')
    await expect.poll(() => machine.isRunning).toBe(false)
  })
})

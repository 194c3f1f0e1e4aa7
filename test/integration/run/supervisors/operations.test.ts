// The command `quorumlite program`. The tests share a cluster with an archive.
//
// @module-tag linux

import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import type { ProgramStatus } from '@quorumlite/run'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { CAN_RUN, Deployment, quorumlite } from './support/deployment.ts'
import { createFiles, hashFiles, query, readQuarantined } from './support/files.ts'
import type { Machine } from './support/machine.ts'

function exec({ dataDir, directory }: Machine, script: string) {
  return quorumlite([
    'program',
    'exec',
    '--data',
    dataDir,
    '--',
    'sh',
    '-c',
    `cd "$0"; ${script}`,
    directory,
  ])
}

describe.runIf(CAN_RUN)('an operator', () => {
  let archive: string
  let deployment: Deployment
  let primary: Machine
  let secondary: Machine

  beforeAll(async () => {
    archive = makeDirectory('archive')
    deployment = await Deployment.prepare(3, { flags: ['--archive', archive] })
    createFiles(deployment.machines[0].directory)
  })
  beforeEach(async () => {
    deployment.showLogsOnFailure()
    ;[primary, secondary] = await deployment.start()
  })
  afterAll(async () => {
    await deployment.close()
    removeDirectory(archive)
  })

  async function waitUntilArchived(list: number, values: string): Promise<void> {
    const copy = deployment.path('archived')
    const read = async (): Promise<string> => {
      removeDirectory(copy)
      await quorumlite(['program', 'export', copy, '--archive', archive])
      return query(copy, `select group_concat(value) from item where list = ${list}`)
    }
    await expect.poll(read).toBe(values)
  }

  test('sees where the program runs, how long answers wait, and the busiest files', async () => {
    await secondary.request('/append/1/1')
    await expect
      .poll(() => deployment.program('status'))
      .toMatch(/Recent responses waited[^]*app\.db-wal/)
    expect((await deployment.command(['status'])).out).toMatch(
      new RegExp(`${primary.name}\\W+serving`),
    )
    expect([await primary.metric('primary'), await secondary.metric('primary')]).toEqual([1, 0])
    for (const name of ['output_wait_seconds_count', 'changed_bytes_total', 'program_starts_total'])
      expect(await primary.metric(name), name).toBeGreaterThan(0)

    await secondary.kill()
    const { code, out } = await deployment.command(['program', 'status', '--json'])
    const status = JSON.parse(out) as ProgramStatus
    expect(code).toBe(1)
    expect(status.machines).toContainEqual({
      nodeId: status.primary,
      name: primary.name,
      state: 'serving',
    })
    expect(status.problems).toEqual([
      expect.stringContaining('become the primary (state: unreachable)'),
    ])
    const move = await deployment.command(['program', 'move', secondary.name])
    expect(move.err).toMatch(/cannot move the program: .*\(state: unreachable\)/)
  })

  test('runs a command beside the program, whose changes are committed when it ends', async () => {
    expect((await exec(secondary, 'touch refused')).err).toContain('the program is running on node')
    expect(existsSync(join(secondary.directory, 'refused'))).toBe(false)
    const script = 'sqlite3 app.db "insert into item values (2, 1, null)"; echo done; exit 7'
    expect(await exec(primary, script)).toMatchObject({ code: 7, out: 'done\n' })
    await primary.kill()
    expect(await secondary.request('/list/2')).toBe('1')
  })

  test('learns that a command was not run because its supervisor has stopped', async () => {
    await secondary.stop()
    const { code, err } = await exec(secondary, 'touch unsupervised')
    expect(code).not.toBe(0)
    expect(err).toContain(
      `could not connect to a supervisor for data directory ${secondary.dataDir}`,
    )
    expect(existsSync(join(secondary.directory, 'unsupervised'))).toBe(false)
  })

  test('learns that a command was killed because the program has moved', async () => {
    const running = exec(primary, 'echo $$ > pid; exec sleep 300')
    const readId = (): number => Number(readFileSync(join(primary.directory, 'pid'), 'utf8'))
    await expect.poll(readId).toBeGreaterThan(0)
    await deployment.program('move')
    const { code, err } = await running
    expect(code).not.toBe(0)
    expect(err).toContain('the program is no longer running on this machine')
    expect(existsSync(`/proc/${readId()}/cwd`)).toBe(false)
  })

  test('restores an export, and changes nothing by a restore that is empty or cut off', async () => {
    const [backup, empty] = [deployment.path('backup'), deployment.path('empty')]
    await secondary.request('/append/3/1')
    await deployment.program('export', backup)
    const files = hashFiles(backup)
    await secondary.request('/append/3/2')
    await exec(primary, 'printf later > later')
    expect((await deployment.command(['program', 'export', backup])).err).toContain('is not empty')

    mkdirSync(empty)
    expect((await deployment.command(['program', 'restore', empty])).err).toContain(
      'is not a directory, or contains no files',
    )
    const cutOff = await deployment.command(
      ['program', 'restore', backup],
      'dies with some blocks sent',
    )
    expect(cutOff.code).toBe('SIGKILL')
    expect(await secondary.request('/list/3')).toBe('1,2')

    await deployment.program('restore', backup)
    for (const machine of deployment.machines) expect(await machine.request('/list/3')).toBe('1')
    await deployment.settled()
    expect(readQuarantined(primary, 'later')).toEqual(['later'])
    expect(hashFiles(backup)).toEqual(files)
    const databases = await (await deployment.connect()).databases()
    expect(databases.filter(({ name }) => name.includes('restore'))).toEqual([])
  })

  test('restores a past second from the archive', async () => {
    await secondary.request('/append/4/1')
    const second = new Date(Math.ceil(Date.now() / 1_000) * 1_000)
    await expect.poll(() => Date.now()).toBeGreaterThan(second.getTime() + 1_000)
    await secondary.request('/append/4/2')
    await waitUntilArchived(4, '1,2')
    await deployment.program('restore', '--archive', archive, '--at', second.toISOString())
    expect(await secondary.request('/list/4')).toBe('1')
  })

  test('starts a copy from the archive, which forwards nothing to the original', async () => {
    await secondary.request('/append/5/1')
    await waitUntilArchived(5, '1')
    const programs = primary.programIds
    const [copy] = (await Deployment.forTest(1)).machines
    expect(await quorumlite(['restore', archive, '--data', copy.dataDir])).toMatchObject({
      code: 0,
    })
    copy.start({ flags: ['--secret', deployment.path('cluster.secret')] })
    // The request waits at the gate from before the copy knows of any primary.
    await expect.poll(() => copy.request('/append/5/2')).toBe('')
    expect(await copy.request('/list/5')).toBe('1,2')
    expect(await secondary.request('/list/5')).toBe('1')
    expect(primary.programIds).toEqual(programs)
  })
})

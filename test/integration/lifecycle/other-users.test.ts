// What other users of the machine can do to a node whose directory they cannot access.
//
// @module-tag linux

import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { file, openSynced } from '@quorumlite/sync/node'
import { open } from 'quorumlite'
import { describe, expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { AS_OTHER_USER, attack, socketNamesOf } from '../../support/other-user.ts'
import { ServiceProcess } from './hosting/service-process.ts'

describe('another user', () => {
  test('who takes the names of all sockets after a stop or a kill delays no start and no guest', async () => {
    const dataDir = join(directoryForTest(), 'long'.repeat(50))
    const options = { dataDir, bootstrap: true }
    for (const end of ['close', 'kill'] as const) {
      const service = await ServiceProcess.start(options)
      const names = socketNamesOf(dataDir, join(dataDir, 'storage'))
      expect(names.length).toBeGreaterThanOrEqual(3)
      await service[end]()
      await attack('listen', names)
    }
    await using owner = await open(options)
    await using guest = await open(options)
    await guest.db.execute('create table shared (v)')
    await owner.close()
    await expect.poll(() => guest.db.local.query('select * from shared')).toEqual([])
    await guest.close()
    expect(readdirSync(dataDir, { recursive: true }).join()).not.toContain('socket')
  })

  test('who holds many connections keeps no guest out, and displaces none', async () => {
    const options = { dataDir: directoryForTest(), bootstrap: true }
    await using _owner = await open(options)
    await using first = await open(options)
    const transaction = await first.db.begin({ readOnly: true })
    await attack('connect', socketNamesOf(options.dataDir))
    expect(await transaction.query('select 1 as a')).toEqual([{ a: 1 }])
    await transaction.rollback()
    await using second = await open(options)
    await second.db.execute('create table t (v)')
  })

  test('who takes the name of its socket does not lock a device out', async () => {
    const directory = directoryForTest()
    const fetch = () => Promise.reject(new Error('offline'))
    const options = {
      url: 'http://service/',
      name: 'notes',
      mutations: {},
      storage: file(directory),
      fetch,
    }
    const before = await openSynced(options)
    const names = socketNamesOf(join(directory, 'notes'))
    expect(names).toHaveLength(1)
    await before.close()
    await attack('listen', names)
    await using _after = await openSynced(options)
    await expect(openSynced(options)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  })

  test('inherits files of LevelDB from the process of the node, and none from a guest', async () => {
    const options = { dataDir: directoryForTest(), bootstrap: true }
    const inherited = (): string =>
      execFileSync('ls', ['-l', '/proc/self/fd'], { ...AS_OTHER_USER, cwd: '/', encoding: 'utf8' })
    {
      await using _owner = await open(options)
      // If a later LevelDB closes them, the threat model can drop its warning.
      expect(inherited()).toContain(options.dataDir)
    }
    await ServiceProcess.start(options)
    await using guest = await open({ ...options, guest: true })
    await guest.db.execute('create table secrets (v)')
    expect(inherited()).not.toContain(options.dataDir)
  })
})

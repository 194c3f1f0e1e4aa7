// During a reload, processes of this build and of the previous release open the same directory.
//
// @module-tag posix

import { Subprocess } from '@quorumlite/harness/subprocess'
import { open } from 'quorumlite'
import { setDataAside } from 'quorumlite/admin'
import { expect, onTestFinished, test } from 'vitest'
import { directoryForTest } from '../support/directories.ts'
import { buildPreviousRelease } from './previous-release.ts'

const release = buildPreviousRelease()

test.runIf(release)('each release is a guest of the other, and takes its node over', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true, client: { timeoutMs: 60_000 } }
  const startOld = async (sql: string) => {
    const program = `import { open } from 'quorumlite'
      const { db } = await open(${JSON.stringify(options)})
      await db.transaction((tx) => tx.execute('${sql}'))
      process.send('written')`
    const child = Subprocess.fork(['--input-type=module', '--eval', program], { cwd: release })
    onTestFinished(() => child.kill())
    expect(await child.nextMessage()).toBe('written')
    return child
  }
  const old = await startOld('create table t (v)')
  await expect(setDataAside(options.dataDir)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  await using upgraded = await open(options)
  await upgraded.db.transaction((tx) => tx.execute('insert into t values (1)'))
  await old.kill()
  await expect.poll(() => upgraded.db.local.query('select v from t')).toEqual([{ v: 1 }])

  await startOld('insert into t values (2)')
  await upgraded.close()
  await using guest = await open({ ...options, guest: true })
  expect(await guest.db.query('select v from t')).toEqual([{ v: 1 }, { v: 2 }])
})

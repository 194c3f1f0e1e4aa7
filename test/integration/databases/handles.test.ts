// A service may take the names of databases from its requests, and may create and drop databases
// for ever. Neither must leave anything in the thread of the service.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

/** Runs in a separate process, which may call the garbage collector. */
const PROGRAM = `
  import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
  import { open } from 'quorumlite'
  const dataDir = makeDirectory('handles')
  const ql = await open({ dataDir, bootstrap: true })
  const handles = {}
  const use = async (name) => {
    const db = ql.database(name)
    handles[name] = new WeakRef(db)
    await db.local.waitFor().catch(() => undefined)
    try { db.local.query('select * from sqlite_schema') } catch {}
  }
  const cycle = async (name) => {
    await ql.client.createDatabase(name)
    await use(name)
    await ql.client.dropDatabase(name)
  }
  await cycle('dropped')
  await use('missing')
  await ql.client.createDatabase('open')
  await use('open')
  await ql.client.createDatabase('changed')
  await ql.database('changed').execute('pragma foreign_keys = off')
  handles.changed = new WeakRef(ql.database('changed'))

  const bytesBefore = process.memoryUsage().external
  for (let i = 0; i < 60; i++) await cycle('tenant-' + i)
  await ql.db.local.waitFor()
  const kept = () => Object.keys(handles).filter((name) => handles[name].deref())
  // V8 retains the objects that a background compilation refers to, until that has finished.
  for (let i = 0; i < 1000 && kept().length > 1; i++) await new Promise(setImmediate).then(() => gc())
  console.log(JSON.stringify({
    kept: kept(),
    grownMib: Math.max(0, Math.floor((process.memoryUsage().external - bytesBefore) / 2 ** 22) * 4),
    setting: (await new Promise(setImmediate).then(() => ql.database('changed').execute('pragma foreign_keys'))).rows,
  }))
  await ql.close()
  removeDirectory(dataDir)`

test('handles and connections are freed, except for those of an open database', async () => {
  const args = ['--expose-gc', '--input-type=module', '--eval', PROGRAM]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  expect(JSON.parse(stdout)).toEqual({
    kept: ['open'],
    grownMib: 0,
    setting: [{ foreign_keys: 0 }],
  })
})

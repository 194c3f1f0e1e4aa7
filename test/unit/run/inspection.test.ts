// @module-tag linux

import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, openSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import {
  exposedAddress,
  findDatabaseWriter,
  listMappedFiles,
  listOpenDatabases,
  isDatabaseFile,
} from '../../../packages/extensions/run/src/program/inspection.ts'
import { readText } from '../../../packages/extensions/run/src/program/proc.ts'

const DATABASE = 'SQLite format 3\0'.padEnd(512)

let directory: string
const at = (name: string): string => join(directory, name)

beforeEach(() => {
  directory = realpathSync(makeDirectory('inspection'))
  return () => removeDirectory(directory)
})

/** Starts a script that prints a line when it is ready, and then waits for its input. */
async function start(interpreter: string, script: string): Promise<number> {
  const child = new Subprocess([interpreter, '-c', script], { cwd: directory, stdin: true })
  onTestFinished(() => child.kill())
  await child.waitForOutput(/./s, 'stdout')
  return child.pid
}

describe('the inspection', () => {
  test('lists only databases that are open for writing, and not deleted', async () => {
    for (const name of ['a b', 'read', 'deleted']) writeFileSync(at(name), DATABASE)
    writeFileSync(at('log.db'), 'text'.repeat(200))
    execFileSync('mkfifo', [at('fifo')])
    expect([at('fifo'), at('missing'), directory].filter(isDatabaseFile)).toEqual([])
    const opens = "3<>'a b' 4<>'a b' 5<read 6<>deleted 7>>log.db 8<>fifo"
    const pid = await start('sh', `exec ${opens}; rm deleted; echo; read line`)
    expect(listOpenDatabases([pid, 2 ** 30])).toEqual([at('a b')])
  })

  test('lists shared writable mappings, without the index of a WAL', async ({ skip }) => {
    skip(spawnSync('python3', ['-V']).status !== 0, 'Node cannot map a file, and Python is missing')
    for (const name of ['db', 'db-shm', 'a\nb-shm', 'private']) writeFileSync(at(name), DATABASE)
    const script = `from mmap import *
modes = {'db': ACCESS_READ, 'db-shm': ACCESS_WRITE, 'a\\nb-shm': ACCESS_WRITE, 'private': ACCESS_COPY}
files = [open(name, 'r+b') for name in modes]
maps = [mmap(file.fileno(), 0, access=modes[file.name]) for file in files] + [mmap(-1, 1)]
input('ready')`
    expect(listMappedFiles([await start('python3', script)])).toEqual([at('a\nb-shm')])
  })

  test('finds another process that writes below a directory', async () => {
    mkdirSync(at('data'))
    symlinkSync('data', at('link'))
    for (const name of ['data/db', 'data.db']) writeFileSync(at(name), DATABASE)
    const own = openSync(at('data/db'), 'r+')
    onTestFinished(() => closeSync(own))
    await start('sh', 'exec 3<>data.db; echo; read line')
    expect(findDatabaseWriter(at('data'))).toBeUndefined()
    const pid = await start('sh', 'exec 3<>data/db; echo; read line')
    expect(findDatabaseWriter(at('link'))).toEqual({ pid, path: at('data/db') })
  })

  test.for([
    ['127.0.0.2', undefined],
    ['::1', undefined],
    ['::ffff:127.0.0.1', undefined],
    ['0.0.0.0', '0.0.0.0'],
    ['::', '::'],
  ] as const)('reports a listener on %s as %s', async ([host, expected], { skip }) => {
    skip(host.includes(':') && readText('/proc/net/if_inet6') === '', 'this machine has no IPv6')
    const server = createServer().listen(0, host)
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    expect(exposedAddress((server.address() as AddressInfo).port)).toBe(expected)
  })
})

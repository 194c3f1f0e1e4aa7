// @module-tag linux

import { join } from 'node:path'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { until } from '@quorumlite/harness/wait'
import { open, type Quorumlite } from 'quorumlite'
import { enableChanges } from 'quorumlite/changes'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { directoryForSuite, directoryForTest } from '../../support/directories.ts'

const MANY = 'select n, hex(zeroblob(40)) from many'
const directory = directoryForSuite('output-errors')
let ql: Quorumlite

beforeAll(async () => {
  ql = await open({ dataDir: join(directory, 'node'), bootstrap: true })
  await ql.db.execute(`create table done (a); create table many as
    with recursive s(n) as (values (1) union all select n + 1 from s where n < 5000) select n from s`)
  await enableChanges(ql.db)
})
afterAll(() => ql.close())

/** Runs a line of bash in which `ql` is the command. A pipeline fails if any part of it does. */
async function shell(line: string): Promise<{ code: unknown; stderr: string }> {
  const define = `ql() { "${process.execPath}" "${MAIN}" "$@" --data node; }`
  await using bash = new Subprocess(['bash', '-o', 'pipefail', '-c', `${define}; ${line}`], {
    cwd: directory,
  })
  return { code: await bash.closed, stderr: bash.stderr }
}

test.each([`sql --mode csv '${MANY}'`, `sql --json '${MANY}'`])(
  'a reader that leaves early is no error: %s',
  async (command) => {
    expect(await shell(`ql ${command} | head -c 1`)).toEqual({ code: 0, stderr: '' })
  },
)

test('a script that its reader cuts short fails', async () => {
  const result = await shell(`echo '${MANY}; insert into done values (1);' | ql sql | head -c 1`)
  expect(result).toEqual({ code: 1, stderr: '' })
  expect(await ql.db.query('select * from done')).toEqual([])
})

test.each([
  "ql sql --mode csv 'select 1' > /dev/full",
  "echo 'select 1;' | ql sql > /dev/full",
  'ql status > /dev/full',
  'ql changes list --after snapshot > /dev/full',
  `ulimit -f 8; ql sql --mode csv '${MANY}' > short.csv`,
])('output that does not fit is reported once: %s', async (line) => {
  const stderr = expect.stringMatching(
    /^quorumlite: cannot write to standard output: (ENOSPC|EFBIG).*\n$/,
  ) as string
  expect(await shell(line)).toEqual({ code: 1, stderr })
})

test('a write whose output does not fit is reported as committed', async () => {
  const result = await shell("ql sql 'delete from done' > /dev/full")
  expect(result).toEqual({ code: 1, stderr: expect.stringContaining('the write was committed') })
})

test('SIGHUP shuts a node down gracefully', async () => {
  const flags = ['--data', directoryForTest(), '--bootstrap', '--listen', '127.0.0.1:0']
  await using node = Subprocess.node([MAIN, 'start', ...flags])
  await until(() => node.stdout.includes('"started":true'))
  process.kill(node.pid, 'SIGHUP')
  expect(await node.exited).toBe(0)
})

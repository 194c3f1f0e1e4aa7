// Logs and metrics with real threads, sockets and processes.

import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { connect, freeAddresses, open } from 'quorumlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { directoryForSuite } from '../../support/directories.ts'

const timeout = 120_000
const directory = directoryForSuite('test')

const runNode = (...args: string[]): Promise<{ stdout: string }> =>
  promisify(execFile)(process.execPath, args, { timeout, killSignal: 'SIGKILL' })

test(
  'a slow query of a reader thread reaches the log and top, but not /metrics',
  { tags: ['posix'] },
  async () => {
    const [listen = '', health = ''] = await freeAddresses(2)
    const dataDir = join(directory, 'process')
    const args = [
      '-d',
      dataDir,
      '-b',
      '-l',
      listen,
      '--health',
      health,
      '--slow-threshold',
      '5ms',
      '--json',
    ]
    const functions = join(import.meta.dirname, '../../support/sql-functions.js')
    await using child = Subprocess.node([MAIN, 'start', ...args, '--functions', functions])
    await expect.poll(() => child.stderr, { timeout }).toMatch(/"ready".*\n/)
    expect(JSON.parse(/.*"ready".*/.exec(child.stderr)![0])).toMatchObject({
      time: expect.any(String),
      level: 'info',
      msg: 'the node is ready',
      node: 1,
    })

    const file = join(dataDir, 'cluster.secret')
    await using client = await connect({
      addresses: [listen],
      secret: { file },
      timeoutMs: timeout,
    })
    expect(await client.query('select twice(2) as v')).toEqual([{ v: 4 }])
    await client.createDatabase('tenant')
    const sql =
      'with n(i) as (select 1 union all select i + 1 from n limit 300000) select max(i), ? from n'
    await client
      .database('tenant')
      .transaction((tx) => tx.query(sql, ['private']), { readOnly: true })
    await client.close()
    await expect.poll(() => child.stderr, { timeout }).toContain('max(i)')
    expect(child.stderr).not.toContain('private')
    expect(child.stderr).not.toContain(readFileSync(file, 'utf8').trim())

    const text = await (await fetch(`http://${health}/metrics`)).text()
    expect(text).toContain('quorumlite_databases 2\n')
    expect(text).toMatch(/quorumlite_memory_resident_bytes [1-9]/)
    expect(text).not.toMatch(/tenant|select/)

    const top = await runNode(
      MAIN,
      'top',
      '-c',
      listen,
      '-s',
      file,
      '-i100ms',
      `--timeout=${timeout}ms`,
    )
    expect(top.stdout).toMatch(/1 of 1 node ready[^]* leader [^]*tenant: with n/)

    // The last lines of the log have no reader, which must not fail the node.
    child.closePipe('stderr')
    expect(await child.stop()).toBe(0)
  },
)

test('an embedded node logs its life, and has metrics until it is closed', async () => {
  const write = vi.fn()
  const logger = { debug: write, info: write, warn: write, error: write }
  const dataDir = join(directory, 'embedded')
  await using ql = await open({ dataDir, bootstrap: true, threads: 'inline', logger })
  expect(await ql.metrics('prometheus')).toContain('quorumlite_ready 1\n')
  await expect(ql.metrics('xml' as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  await ql.close()
  await expect(ql.metrics()).rejects.toMatchObject({ code: 'CLOSED' })
  expect(write.mock.calls.map(([{ event }]) => event).join()).toMatch(/started.*ready.*stopped$/)
})

test('a start whose replica worker exits ends, and logs why', async () => {
  const preload = join(directory, 'preload.cjs')
  writeFileSync(preload, "if (require('worker_threads').workerData?.hostPort) process.exit(7)")
  vi.stubEnv('QUORUMLITE_THREAD_OPTIONS', `--require ${preload}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const starting = runNode(MAIN, 'start', '-b', '-d', join(directory, 'broken'), '--json')
  await expect(starting).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('could not start: a worker thread exited: exit code 7'),
  })
})

// Logs and metrics with real threads, sockets and processes.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { pino } from 'pino'
import { freeAddresses, open } from 'quorumlite'
import { afterAll, expect, test } from 'vitest'
import { ROOT } from '../../architecture/sources.ts'

const CLI = join(ROOT, 'packages/quorumlite/dist/cli/main.js')
const TIMEOUT_MS = 120_000
const directory = mkdtempSync(join(tmpdir(), 'quorumlite-test-'))
afterAll(() => rmSync(directory, { recursive: true }))

test(
  'a slow query of a reader thread reaches the log and top, but not /metrics',
  { timeout: TIMEOUT_MS },
  async () => {
    const [health = ''] = await freeAddresses(1)
    const dataDir = join(directory, 'embedded')
    let log = ''
    const logger = pino({}, { write: (line) => void (log += line) })
    const client = { timeoutMs: TIMEOUT_MS }
    await using ql = await open({
      dataDir,
      bootstrap: true,
      health,
      logger,
      client,
      limits: { slowStatementMs: 5 },
    })
    await ql.client.createDatabase('tenant')
    const sql =
      'with n(i) as (select 1 union all select i + 1 from n limit 300000) select max(i), ? from n'
    await ql.database('tenant').transaction((tx) => tx.query(sql, ['private']), { readOnly: true })
    await expect.poll(() => log, { timeout: TIMEOUT_MS }).toContain('max(i)')

    const text = await (await fetch(`http://${health}/metrics`)).text()
    expect(text).toContain('quorumlite_databases 2\n')
    expect(text).toMatch(/quorumlite_memory_resident_bytes [1-9]/)
    expect(text).not.toMatch(/tenant|select/)

    const secret = join(dataDir, 'cluster.secret')
    const args = [
      '-c',
      ql.node.addresses[0]!,
      '-s',
      secret,
      '-i',
      '100',
      '--timeout-ms',
      `${TIMEOUT_MS}`,
    ]
    const { stdout } = await promisify(execFile)(process.execPath, [CLI, 'top', ...args])
    expect(stdout).toMatch(/1 of 1 nodes ready[^]* leader [^]*tenant: with n/)

    await expect(ql.metrics('xml' as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await ql.close()
    await expect(ql.metrics()).rejects.toMatchObject({ code: 'CLOSED' })
    expect(log).toMatch(/"started"[^]*"ready"[^]*"slowStatement"[^]*"stopped"/)
    expect(log).not.toContain('private')
    expect(log).not.toContain(readFileSync(secret, 'utf8').trim())
  },
)

test(
  'start --json logs objects, and outlives the reader of its log',
  { timeout: TIMEOUT_MS },
  async () => {
    const args = [CLI, 'start', '--data', join(directory, 'process'), '--bootstrap', '--json']
    const child = spawn(process.execPath, args, { timeout: TIMEOUT_MS, killSignal: 'SIGKILL' })
    const exited = once(child, 'exit')
    let last: { event?: string } = {}
    for await (const line of createInterface({ input: child.stderr })) {
      last = JSON.parse(line)
      if (last.event === 'ready') break
    }
    await once(child.stderr.destroy(), 'close')
    child.kill('SIGTERM')
    expect(await exited).toEqual([0, null])
    expect(last).toEqual({
      time: expect.any(String),
      level: 'info',
      msg: 'the node is ready',
      node: 1,
      event: 'ready',
    })
  },
)

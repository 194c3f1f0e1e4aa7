import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { preloading } from '../../support/preload.ts'

/** No other timer has this delay. */
const TICK_MS = 47

test.each([{ flags: [] }, { flags: ['--expose-gc'] }])(
  'a node and a client change nothing in a process with the flags $flags, and only Raft ticks',
  async ({ flags }) => {
    const dataDir = mkdtempSync(join(tmpdir(), 'quorumlite-host-'))
    onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [...flags, 'service.js', dataDir, `${TICK_MS}`],
      { cwd: join(import.meta.dirname, 'host-process'), ...preloading('./report-timers.cjs') },
    )
    expect(JSON.parse(stdout)).toEqual({
      changes: { import: [], use: [], close: [] },
      repeating: [],
      hasGc: flags.length > 0,
    })
  },
)

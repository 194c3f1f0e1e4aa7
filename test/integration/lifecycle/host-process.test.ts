import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { preloading } from '../../support/preload.ts'

/** No other timer has this delay. */
const TICK_MS = 47

test.each([{ flags: [] }, { flags: ['--expose-gc'] }])(
  'a node and a client change nothing in a process with the flags $flags, and only Raft ticks',
  async ({ flags }) => {
    const dataDir = directoryForTest('host')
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

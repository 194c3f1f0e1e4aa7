// @module-tag linux

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { expect, test } from 'vitest'

const traceable = spawnSync('strace', ['-V']).status === 0
const why = traceable ? '' : ' (skipped: needs Linux and strace)'
const WRITES = 40
const QUORUM = 2

// Sends writes one after the other, so that each is a separate batch. A quorum must have synced
// it before it is acknowledged.
test.skipIf(!traceable)(
  `every acknowledged batch was synced by a quorum${why}`,
  async () => {
    const directory = makeDirectory('fsync')
    const file = (i: number): string => join(directory, `trace-${i}`)
    const traces = (): string[] =>
      [0, 1, 2].map((i) => (existsSync(file(i)) ? readFileSync(file(i), 'utf8') : ''))
    // Only the log is written at an offset.
    const syncs = (): number =>
      traces()
        .join('')
        .match(/pwrite64(\(.*\)| resumed>\)) += \d+/g)?.length ?? 0
    try {
      await using cluster = await ProcessCluster.start(3, (i) => ({
        wrapper: ['strace', '-f', '-qq', '-e', 'trace=pwrite64,openat', '-o', file(i)],
      }))
      const client = await cluster.connect()
      await client.execute('create table t (a)')
      for (let i = 0; i < WRITES; i++) {
        const before = syncs()
        await client.execute('insert into t values (1)')
        // strace writes a line before the call returns to the node, so acknowledged writes are
        // complete in its output.
        expect(syncs() - before).toBeGreaterThanOrEqual(QUORUM)
      }
      for (const trace of traces()) {
        expect(trace).toMatch(/openat\(.*\.journal", O_WRONLY\|O_DSYNC/)
        expect(trace).not.toMatch(/openat\(.*\.journal", O_(RDWR|WRONLY)\|O_CLOEXEC/)
      }
    } finally {
      removeDirectory(directory)
    }
  },
  240_000,
)

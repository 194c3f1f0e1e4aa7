import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { afterAll, beforeAll, expect, test } from 'vitest'

const SERVICE = fileURLToPath(new URL('../../support/local-reads.js', import.meta.url))
let directory: string

beforeAll(async () => {
  directory = makeDirectory('local')
})

afterAll(() => removeDirectory(directory))

// Runs in a separate process, because the threads of a node run the built packages. More tests
// are in test/unit/quorumlite/local-database.test.ts.
test('a service reads its own copy while it writes', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [SERVICE, directory])
  const seen = JSON.parse(stdout) as { queried: number }
  expect(seen.queried).toBeGreaterThan(0)
  expect(seen).toEqual({
    afterWaiting: { n: 1_000 },
    unseen: 0,
    wrong: 0,
    hasRead: true,
    latest: { total: 0, most: seen.queried },
    queried: seen.queried,
    tables: [{ name: 't' }],
    closed: 'CLOSED',
  })
})

const POINTS = fileURLToPath(new URL('../../support/point-reads.js', import.meta.url))

test(
  'reads by key see acknowledged writes, and do not wait for the SQL worker',
  { tags: ['nightly'] },
  async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      POINTS,
      join(directory, 'points'),
    ])
    const { beside, ...seen } = JSON.parse(stdout) as { beside: number }
    expect(seen).toEqual({ wrong: 0, uncovered: 0, hasSeen: true })
    // If reads waited for the five statements, there would be at most one read for each.
    expect(beside).toBeGreaterThan(5)
  },
)

const LITTLE = fileURLToPath(new URL('../../support/little-page-memory.js', import.meta.url))

test(
  'all threads read pages that are only on disk, and data that fits ends up in memory',
  { tags: ['nightly'] },
  async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      LITTLE,
      join(directory, 'little'),
    ])
    const thrice = (sum: number): object[] => Array.from({ length: 3 }, () => ({ n: 1_000, sum }))
    expect(JSON.parse(stdout)).toEqual({
      main: thrice(1_050),
      clone: thrice(1_000),
      byKey: 200,
      isBounded: true,
      atStart: 0,
      restarted: thrice(1_050),
      dropped: 'UNAVAILABLE',
    })
  },
)

const IN_PROCESS = fileURLToPath(new URL('../../support/in-process-reads.js', import.meta.url))

test('short reads are answered in the host thread, with the same results as from the node', async () => {
  // If reads never returned to the event loop, the script would not end.
  const options = { timeout: 60_000 }
  const service = [IN_PROCESS, join(directory, 'in-process')]
  const { stdout } = await promisify(execFile)(process.execPath, service, options)
  const same = (answer: unknown, wasImmediate: boolean): unknown => ({
    first: answer,
    second: answer,
    wasImmediate,
  })
  expect(JSON.parse(stdout)).toEqual({
    text: same([['one']], true),
    blob: same([[[1, 2]]], true),
    integer: same('INTEGER_OUT_OF_RANGE', true),
    bigint: same([['9007199254740993n']], true),
    none: same([], true),
    // On a loaded machine the lease may have expired again.
    linearizable: { ...(same([['one']], true) as object), wasImmediate: expect.any(Boolean) },
    bounded: same([['one']], false),
    session: same([['one']], true),
    counted: same([[3]], true),
    long: same([[100_000]], false),
    large: same('RESULT_TOO_LARGE', false),
    aborted: same('ABORTED', true),
    wrong: same('SQL_ERROR', false),
    unbound: same('INVALID_PARAMETER', false),
    writing: same('STATEMENT_REFUSED', false),
    afterChanges: { value: 'one', id: 1 },
    lives: [[['first']], 'DATABASE_NOT_FOUND', [['second']], 'DATABASE_NOT_FOUND'],
    measured: { usage: 100, durations: 100, hasLocalQueries: true },
    closed: 'CLOSED',
  })
})

const WA_SQLITE = fileURLToPath(new URL('../../support/wa-sqlite-reads.js', import.meta.url))

test('wa-sqlite reads the copy of a follower while others write', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [
    WA_SQLITE,
    join(directory, 'wa-sqlite'),
  ])
  expect(JSON.parse(stdout)).toEqual({
    wrong: 0,
    writing: 'STATEMENT_REFUSED',
    first: [['here']],
    again: [['here']],
    dropped: 'UNAVAILABLE',
    closed: 'CLOSED',
  })
})

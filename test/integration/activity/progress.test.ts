// What `activity`, `status` and `migrate` show of a long write that never ends, in real threads.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Activity, clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { connect, open } from 'quorumlite'
import { expect, test } from 'vitest'
import { quorumlite, quorumliteWith } from '../../support/command-line.ts'
import { directoryForTest } from '../../support/directories.ts'

const PATIENT = { timeout: 60_000 }
/** The write thread then has to spill the pages of the second statement. */
const SMALL_CACHE = { experimental: { readerMemoryBytesMax: 128 << 20 } }
const COUNTING = 'with n(i) as (select 1 union all select i + 1 from n) select'
const MIGRATION = `create table big as ${COUNTING} i as v from n limit 100000;
  insert into big ${COUNTING} zeroblob(1000000) from n limit 40;
  insert into t select (${COUNTING} max(i) || 'secret' from n) from big where v = 70000;
  drop table big`
const SHOWN =
  `insert into t select (${COUNTING} max(i) || ? from n) from big where v = ?`.replaceAll('1', '?')

test('a migration shows its name, statement and progress, and the status names it as a blocker', async () => {
  const [dataDir, migrations] = [directoryForTest('progress'), directoryForTest('migrations')]
  await using ql = await open({ dataDir, bootstrap: true, limits: SMALL_CACHE })
  const flags = ['-c', ql.node.addresses[0]!, '-s', join(dataDir, 'cluster.secret')]
  writeFileSync(join(migrations, '001-first.sql'), 'create table t (v)')
  writeFileSync(join(migrations, '002-endless.sql'), MIGRATION)
  const lines: string[] = []
  const progress = (line: string): void => void lines.push(line)
  const migrating = quorumliteWith({ progress }, 'migrate', migrations, ...flags)
  const find = async (): Promise<Activity | undefined> =>
    (await ql.cluster.activity()).activities.find((it) => it.statementNumber === 3)
  await expect.poll(find, PATIENT).toMatchObject({
    migration: '002-endless.sql',
    phase: 'executing',
    statementCount: 4,
    // The statement is stuck at row 70,000 of 100,040. The 40 large rows fill a few more leaves.
    scanPercent: expect.closeTo(66, -1),
    sql: expect.stringContaining(SHOWN),
  })
  const { id, bytesWritten } = (await find())!
  expect(bytesWritten).toBeGreaterThan(10_000_000)
  const described = '002-endless.sql: executing statement 3 of 4, '
  expect((await quorumlite('activity', ...flags)).out).toContain(described)
  await expect.poll(() => lines.at(-1), PATIENT).toContain(described)

  const { access } = ql.cluster
  await access.grant('app', 'write', 'main')
  const { token } = await access.createToken('app')
  await using app = await connect({ addresses: ql.node.addresses, token, timeoutMs: 60_000 })
  const blocked = codeOf(app.execute('insert into t values (1)'))
  const problems = async (): Promise<string> => (await ql.cluster.status()).problems.join('\n')
  await expect
    .poll(problems, PATIENT)
    .toMatch(/a write to database 'main' has been blocked for \d+ s by migration 002-endless.sql/)
  expect(await problems()).toContain(`${SHOWN}); to stop it, run 'quorumlite cancel ${id}'`)
  const seenByApp = JSON.stringify([await clusterOf(app).activity(), await clusterOf(app).status()])
  expect(seenByApp).not.toMatch(/endless|max\(i\)/)

  await ql.cluster.cancel(id)
  expect(await migrating).toMatchObject({ code: 1, err: expect.stringContaining('CANCELLED') })
  expect(lines.at(-1)).toBe('')
  expect(await blocked).toBe('ok')
  expect(await problems()).not.toContain('blocked')
}, 120_000)

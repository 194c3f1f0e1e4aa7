// A value that is quoted wrongly looks like a name, and must not be recorded anywhere.

import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { connect, open } from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const QUOTES = [
  '"%"',
  '`%`',
  '[%]',
  '$$%$$',
  '‘%’',
  '“%”',
  '%',
  ':%',
  "'it's %'",
  "'a\\' %'",
  'a.%',
]
const STATEMENTS = [
  'pragma key = %',
  'update account set password = % where id = 1',
  'insert into acount values (%)',
  "insert into account values (1, 'a'), (2, %)",
  'select 1 from account where % = password',
  'select * from %',
  'select %(1)',
  'create user bob with password %',
  '% select',
  'select 1; select % ; select 1;',
  'insert into account values (7, 1), (7, 1); select %',
]

test('statistics, the audit trail and activity keep only keywords and existing names', async () => {
  const events: unknown[] = []
  const texts: unknown[] = []
  await using ql = await open({
    dataDir: directoryForTest('failed-statements'),
    bootstrap: true,
    listen: ['127.0.0.1:0'],
    limits: { slowStatementMs: 1 },
    onEvent: (event) => {
      events.push(event)
      if (event.kind === 'audit') texts.push(event.details['sql'])
    },
  })
  await ql.db.execute('create table account (id integer primary key, password text)')
  await ql.cluster.access.grant('support', 'write', 'main')
  await ql.cluster.access.setAudit('support', true)
  const { token } = await ql.cluster.access.createToken('support')
  await using db = await connect({ addresses: ql.node.addresses, token })
  const activity: unknown[] = []
  const inTransaction = (sql: string, options = {}) =>
    db.transaction(async (tx) => {
      const error: unknown = await tx.execute(sql).then(
        () => undefined,
        (cause: unknown) => cause,
      )
      activity.push(await ql.cluster.activity())
      if (error) throw error as Error
    }, options)
  const interfaces = [
    (sql: string) => db.execute(sql),
    (sql: string) => db.query(sql),
    (sql: string) => db.batch(['select * from missing', sql]),
    (sql: string) => ql.db.execute(sql),
    async (sql: string) => ql.db.local.query(sql),
    inTransaction,
    (sql: string) => inTransaction(sql, { readOnly: true }),
    (sql: string) => inTransaction(sql, { concurrent: true }),
  ]
  const random = createSeededRandom(SEED)
  const pick = <T>(items: readonly T[]) => items[randomInteger(random, 0, items.length - 1)]!
  for (let i = 0; i < scaled(120, { nightly: 3000 }); i++) {
    const sql = pick(STATEMENTS).replace('%', () => pick(QUOTES).replace('%', `hunter${i}`))
    await expect(pick(interfaces)(sql), sql).rejects.toThrow(Error)
  }
  const last = 'update "account" set password = lower(?) where id = ?'
  await expect(
    db.execute('update "account" set password = lower("hunter") where id = 1'),
  ).rejects.toThrow('hunter')
  await expect.poll(() => texts).toContain(last)
  const { statements } = await ql.cluster.statements({ limit: 1000 })
  expect(statements.map(({ sql }) => sql)).toContain(last)
  expect(JSON.stringify([statements, events, activity]).match(/.{0,80}hunter\d*/g)).toBeNull()
})

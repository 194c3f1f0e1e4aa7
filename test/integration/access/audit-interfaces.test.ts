// The audit trail of a real node with a gateway and an archive.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'quorumlite'
import type { AuditEvent } from 'quorumlite/admin'
import { expect, test } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { directoryForTest } from '../../support/directories.ts'

test('statements through the gateway and the shell are logged, and can be undone', async () => {
  const directory = directoryForTest('audit')
  const [url, tokenFile] = [join(directory, 'archive'), join(directory, 'token')]
  const events: AuditEvent[] = []
  await using ql = await open({
    dataDir: join(directory, 'data'),
    bootstrap: true,
    http: { listen: '127.0.0.1:0' },
    archive: { url },
    onEvent: (event) => {
      if (event.kind === 'audit') events.push(event)
    },
  })
  const archived = async () => (await ql.cluster.status()).archive
  await expect.poll(archived, { timeout: 20_000 }).toMatchObject({ state: 'following' })
  await ql.db.execute("create table customer (plan); insert into customer values ('a'), ('b')")
  await ql.cluster.access.grant('support', 'admin', 'main')
  await ql.cluster.access.setAudit('support', true)
  const { token } = await ql.cluster.access.createToken('support')
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const http = async (path: string, body?: unknown) => {
    const init = body ? { method: 'POST', body: JSON.stringify(body) } : {}
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(new URL(path, ql.http!.url), { headers, ...init })
    expect(response.status).toBe(200)
    return response.text()
  }
  const pipeline = async (baton: string | null, ...texts: string[]) => {
    const requests = texts.map((sql) => ({ type: 'execute', stmt: { sql } }))
    return JSON.parse(await http('/v2/pipeline', { baton, requests })).baton
  }
  const logged = async (sql: RegExp) => {
    const find = () => events.findLast(({ details }) => sql.test(String(details['sql'])))
    await expect.poll(find).toMatchObject({ principal: 'support', outcome: 'succeeded' })
    return find()!
  }

  await ql.db.execute("insert into customer values ('c')")
  await http('/db/execute', ["update customer set plan = 'private'"])
  await ql.db.execute("insert into customer values ('d')")
  const baton = await pipeline(
    null,
    'begin',
    'select count(*) from customer',
    'delete from customer',
  )
  await pipeline(baton, 'commit')
  const [update, remove, commit] = [
    await logged(/^update/),
    await logged(/^delete/),
    await logged(/^COMMIT/),
  ]
  expect([update.details['rows'], remove.details['rows']]).toEqual([3, 4])
  expect(commit.details['transaction']).toBe(remove.details['transaction'])

  await http('/dump')
  await logged(/^select .* from .?customer\W*( |$)/i)
  await http('/db/backup')
  // The archiver's events can come at any time.
  const ofSupport = () => events.filter(({ principal }) => principal === 'support')
  await expect.poll(() => ofSupport().at(-1)).toMatchObject({ action: 'export' })
  for (const { address, message } of ofSupport())
    expect(address, message).toMatch(/^127\.0\.0\.1 via gateway/)
  await quorumlite('sql', '-c', ql.node.addresses[0]!, '--token', tokenFile, 'select 1 as shell')
  await logged(/as shell/)
  expect(JSON.stringify(events)).not.toContain('private')

  await ql.cluster.access.grant('analyst', 'read', 'main')
  const analyst = {
    authorization: `Bearer ${(await ql.cluster.access.createToken('analyst')).token}`,
  }
  const drop = () =>
    fetch(new URL('/db/execute', ql.http!.url), {
      method: 'POST',
      headers: analyst,
      body: '["drop table customer"]',
    })
  expect((await drop()).status).toBe(403)
  await ql.cluster.access.setAudit('analyst', true)
  expect(await (await drop()).text()).toContain("does not have the role 'write'")
  await expect
    .poll(() => events.findLast(({ action }) => action === 'statement'))
    .toMatchObject({
      principal: 'analyst',
      outcome: 'denied',
      details: { sql: 'drop table customer' },
    })

  // The gateway adds statements of its own to these.
  await ql.cluster.access.grant('clerk', 'write', 'main', { table: 'customer' })
  await ql.cluster.access.setAudit('clerk', true)
  const clerk = { authorization: `Bearer ${(await ql.cluster.access.createToken('clerk')).token}` }
  const asClerk = async (path: string, body: unknown) => {
    const init = { method: 'POST', headers: clerk, body: JSON.stringify(body) }
    return (await fetch(new URL(path, ql.http!.url), init)).text()
  }
  const inStream = (...texts: string[]) =>
    asClerk('/v2/pipeline', {
      requests: [...texts.map((sql) => ({ type: 'execute', stmt: { sql } })), { type: 'close' }],
    })
  const ofClerk = () =>
    events
      .filter(({ principal, action }) => principal === 'clerk' && action === 'statement')
      .map(({ details, outcome }) => `${details['sql']}: ${outcome}`)
      .filter((line) => !/^(begin|rollback)/i.test(line))
  const DROP = 'drop table customer'
  for (const answer of [
    await asClerk('/db/request', [DROP]),
    await asClerk('/db/execute?transaction', [DROP]),
    await inStream('begin', DROP),
  ])
    expect(answer).toContain('permission denied to run drop')
  await expect.poll(ofClerk).toEqual(Array(3).fill(`${DROP}: denied`))
  const ALTER = 'alter table customer alter column plan to plan text'
  expect(await inStream(ALTER)).toContain('permission denied to run alter')
  await expect.poll(ofClerk).toContain('alter table customer alter column plan to plan ?: denied')

  await expect
    .poll(async () => (await archived())?.to?.index, { timeout: 20_000 })
    .toBeGreaterThanOrEqual(Number(commit.details['position']))
  const plansAt = async ({ details }: AuditEvent, offset: number) => {
    const point = [
      '--at',
      `#${Number(details['position']) + offset}`,
      '--timeline',
      String(details['timeline']),
    ]
    const sql = "select '<' || ifnull(group_concat(plan), '') || '>' as plans from customer"
    const { out, err } = await quorumlite('sql', '--archive', url, ...point, sql)
    expect(out, err).not.toBe('')
    return /<(.*)>/.exec(out)?.[1]
  }
  expect(await plansAt(update, -1)).toBe('a,b,c')
  expect(await plansAt(update, 0)).toBe('private,private,private')
  expect(await plansAt(commit, -1)).toBe('private,private,private,d')
  expect(await plansAt(commit, 0)).toBe('')
})

// Server-sent events, the command line and webhooks, with real sockets and the libraries of receivers.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { systemClock } from '@quorumlite/runtime'
import { EventSource } from 'eventsource'
import {
  applyChangeset,
  type ChangeBatch,
  changes,
  type ChangesetStep,
  disableChanges,
  enableChanges,
} from 'quorumlite/changes'
import { serveGateway } from 'quorumlite/http'
import { Webhook } from 'standardwebhooks'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { sqliteContents } from '../../support/sink-contents.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'
import { BIN } from '../recovery/support.ts'
import { type GatewayFixture, send, startGateway } from '../http/gateway-fixture.ts'
import { SIGNING_SECRET, type WebhookBody } from './consumers.ts'
import { dumpDatabase, parseLossless, TableCopy } from './table-copy.ts'

const ODD_ROWS = `insert into t values (1, 9223372036854775807), (2, 2.0), (3, x'00ff'), (4, 9e999),
  (5, 'a' || char(10, 13, 27, 8232)), (6, null), (7, 1e21), (8, '{"$blob":"00"}')`

let fixture: GatewayFixture
let databases = 0

beforeAll(async () => {
  fixture = await startGateway()
})
afterAll(() => fixture.close())

async function setUp() {
  const { ql, directory } = fixture
  const db = ql.database(`shop-${++databases}`)
  await ql.client.createDatabase(db.name)
  await db.execute('create table t (k integer primary key, v)')
  await enableChanges(db)
  const token = await fixture.tokenFor('read', db.name)
  const path = `/api/databases/${db.name}/changes`
  const secret = join(directory, 'node/cluster.secret')
  const flags = ['--connect', ql.node.addresses[0]!, '--secret', secret, '--db', db.name]
  return { db, token, path, flags, get: (query = '') => send(fixture.url + path + query, token) }
}

describe('server-sent events', () => {
  test('give an EventSource an exact copy, also when its gateway restarts', async () => {
    const { db, token, path } = await setUp()
    await db.execute(ODD_ROWS)
    const { addresses } = fixture.ql.node
    const first = await serveGateway({ addresses, listen: '127.0.0.1:0' })
    const source = new EventSource(`${first.url}${path}?after=snapshot`, {
      fetch: (url, init) =>
        fetch(url, { ...init, headers: { ...init.headers, authorization: `Bearer ${token}` } }),
    })
    onTestFinished(() => source.close())
    const copy = new TableCopy()
    const kinds: string[] = []
    source.addEventListener('message', ({ data }) => {
      const batch = parseLossless<ChangeBatch>(data as string)
      copy.apply(batch.changes)
      kinds.push(...batch.changes.map(({ op }) => op))
    })
    await expect.poll(() => copy.dump()).toEqual(await dumpDatabase(db))
    // A stream that did not end would make this wait.
    await first.close({ drainMs: 1_000_000 })
    await db.execute('update t set v = k where k > 6')
    await using _second = await serveGateway({ addresses, listen: new URL(first.url).host })
    await expect.poll(() => copy.dump()).toEqual(await dumpDatabase(db))
    expect(kinds.join()).toMatch(/^reset,reload(,insert){8},update,update$/)
  })

  test('have a status for errors at the start, and an event for later ones', async () => {
    const { db, get } = await setUp()
    const outcome = async (query: string) => {
      const response = await get(query)
      return [response.status, ((await response.json()) as { code: string }).code]
    }
    expect(await (await get('?follow=false')).text()).toMatch(
      /\nid: ([\w-]+)\ndata: {"cursor":"\1".*\n\nevent: end\n/,
    )
    expect(await outcome('?after=1-1-1')).toEqual([410, 'CURSOR_INVALID'])
    expect(await outcome('?after=x')).toEqual([400, 'INVALID_ARGUMENT'])
    const following = await get()
    await disableChanges(db)
    expect(await following.text()).toContain('event: error\ndata: {"code":"CHANGES_NOT_ENABLED"')
    expect(await outcome('')).toEqual([409, 'CHANGES_NOT_ENABLED'])
  })

  test('end when their token is revoked', async () => {
    const { token, get } = await setUp()
    const stream = await get()
    await fixture.ql.cluster.access.revokeToken(token)
    expect(await stream.text()).toContain('event: error\ndata: {"code":"AUTHENTICATION_FAILED"')
    expect((await get()).status).toBe(401)
  })

  test('have comments while nothing is committed', async () => {
    const { get } = await setUp()
    const setTimer = systemClock.setTimer.bind(systemClock)
    using _sooner = vi
      .spyOn(systemClock, 'setTimer')
      .mockImplementation((delayMs, callback) =>
        setTimer(delayMs === 15_000 ? 1 : delayMs, callback),
      )
    let events = ''
    for await (const chunk of (await get()).body!.pipeThrough(new TextDecoderStream()))
      if ((events += chunk).includes('}\n\n:\n\n:\n\n')) return
    expect.unreachable(events)
  })

  test('are read from the feed only as fast as the client takes them', async () => {
    const { db, get } = await setUp()
    const response = await get()
    // More than the buffers of two sockets hold.
    for (let i = 0; i < 24; i++) await db.execute('insert into t (v) values (randomblob(1000000))')
    for await (const _ of changes(db, { after: 'snapshot', follow: false }));
    await disableChanges(db)
    const events = await response.text()
    expect(events.match(/"op":"insert"/g)!.length).toBeLessThan(20)
    expect(events.slice(-1000)).toContain('CHANGES_NOT_ENABLED')
  })
})

describe('quorumlite changes', () => {
  test('prints lines without loss, and manages the feed', async () => {
    const { db, flags } = await setUp()
    const run = (...args: string[]) => quorumlite('changes', ...args, ...flags)
    const { cursor } = JSON.parse((await run()).out) as ChangeBatch
    await db.execute(ODD_ROWS)
    const copy = new TableCopy()
    for (const line of (await run('--after', 'snapshot')).out.split('\n'))
      copy.apply(parseLossless<ChangeBatch>(line).changes)
    expect(copy.dump()).toEqual(await dumpDatabase(db))
    expect((await run('--after', cursor)).out).toContain(
      '{"op":"insert","table":"t","key":{"k":1},"after":{"k":1,"v":{"$integer":"9223372036854775807"}}}',
    )
    await run('enable', '--tables', 't', '--keep', '2h', '--bytes-max', '1MiB')
    expect(JSON.parse((await run('status', '--json')).out)).toMatchObject({
      enabled: true,
      tables: ['t'],
      keepMs: 7_200_000,
      bytesMax: 1 << 20,
      webhooks: [],
    })
    expect((await run('status')).out).toContain('is enabled on t')
    await run('disable')
    expect((await run('status')).out).toContain('is disabled')
    expect(await run('--after', cursor)).toMatchObject({
      code: 1,
      err: expect.stringContaining('changes enable') as string,
    })
    expect(await run('--after', 'yesterday')).toMatchObject({ code: 2 })
  })

  test('prints changesets that stock SQLite applies', async () => {
    const { db, flags } = await setUp()
    await db.execute(ODD_ROWS)
    const { out } = await quorumlite('changes', '--changesets', '--after', 'snapshot', ...flags)
    const fromHex = (key: string, value: unknown): unknown =>
      key === 'changeset' ? Buffer.from(value as string, 'hex') : value
    using copy = new StockSqlite()
    for (const line of out.split('\n'))
      applyChangeset(copy, (JSON.parse(line, fromHex) as { steps: ChangesetStep[] }).steps)
    expect(await sqliteContents(copy)).toEqual(await sqliteContents(db))
  })

  function start(args: readonly string[], env = {}): Subprocess {
    return Subprocess.node([BIN, 'changes', ...args], { env: { ...process.env, ...env } })
  }

  test('follows until the reader of its pipe leaves', async () => {
    const { db, flags } = await setUp()
    await using child = start(['--follow', ...flags])
    await child.nextLine()
    await db.execute(ODD_ROWS)
    expect((JSON.parse(await child.nextLine()) as ChangeBatch).changes[4]).toMatchObject({
      after: { v: 'a\n\r\u001b\u2028' },
    })
    child.closePipe('stdout')
    await db.execute('delete from t')
    expect([await child.closed, child.stderr]).toEqual([0, ''])
  })

  test(
    'delivers a webhook that the library of Standard Webhooks verifies',
    { tags: ['posix'] },
    async () => {
      const { db, flags } = await setUp()
      const [oldSecret, otherSecret] = [1, 2].map(
        (it) => `whsec_${Buffer.alloc(24, it).toString('base64')}`,
      )
      const received: { body: string; headers: Record<string, string> }[] = []
      await using server = createServer((request, response) => {
        void text(request).then((body) => {
          received.push({ body, headers: request.headers as Record<string, string> })
          response.writeHead(received.length === 1 ? 503 : 200).end('thanks')
        })
      })
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
      const env = { QUORUMLITE_WEBHOOK_SECRET: `${oldSecret}\n${SIGNING_SECRET}\n` }
      await using child = start(['webhook', 'search', url, '--header', 'X-Key: 1', ...flags], env)
      await child.nextLine()
      await db.execute("insert into t values (1, 'é😀')")
      await expect.poll(() => received.length).toBe(2)
      child.signal('SIGTERM')
      expect([await child.closed, child.stderr]).toEqual([0, expect.stringContaining('status 503')])
      const { body, headers } = received[1]!
      new Webhook(oldSecret!).verify(body, headers)
      expect(() => new Webhook(otherSecret!).verify(body, headers)).toThrow('No matching signature')
      const { data } = new Webhook(SIGNING_SECRET).verify(body, headers) as WebhookBody
      expect(data.batches).toMatchObject([
        { cursor: headers['webhook-id'], changes: [{ after: { v: 'é😀' } }] },
      ])
      expect(headers['x-key']).toBe('1')
      expect((await quorumlite('changes', 'status', ...flags)).out).toMatch(/search\W+no\W+20/)
      expect(await quorumlite('changes', 'remove-webhook', 'search', ...flags)).toMatchObject({
        code: 0,
      })
    },
  )
})

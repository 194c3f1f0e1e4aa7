// Attacks on the sync handler of a service, by users with a login. The header `x-user` is the login,
// and `name` chooses the database.

import { setTimeout as pause } from 'node:timers/promises'
import type { Database } from '@quorumlite/client'
import { concurrently } from '@quorumlite/harness/hostile/attack'
import { rowsOf } from './service-attacks.ts'
import type { ServiceAttack, ServiceTarget } from './service-target.ts'

export interface SyncAttack extends ServiceAttack {
  /** Fills the database `tenant`, after the attackers have got their cursor. */
  readonly prepare?: (db: Database) => Promise<unknown>
}

/** A request for the database `tenant`, from a new device. */
function toRequest(user: string, query: string, body?: string): Buffer {
  const path = `/${body ? 'push' : 'pull'}?protocol=2&name=tenant&device=${crypto.randomUUID()}${query}`
  const type = body ? `content-type: application/json\r\ncontent-length: ${body.length}\r\n` : ''
  return Buffer.from(
    `${body ? 'POST' : 'GET'} ${path} HTTP/1.1\r\nhost: a\r\n${type}x-user: ${user}\r\n\r\n${body ?? ''}`,
  )
}

/** A push of orders, each with so many equal lines. */
function ordersOf(orders: number, lines: number, line: string): string {
  const args = `[${Array<string>(lines).fill(line).join()}]`
  const mutations = Array.from(
    { length: orders },
    (_, i) => `{"number":${i + 1},"name":"order","args":${args}}`,
  )
  return `{"confirmed":0,"mutations":[${mutations.join()}]}`
}

function fill(
  table: string,
  commits: number,
  rows: number,
  value: string,
): SyncAttack['prepare'] & {} {
  return async (db) => {
    for (let i = 0; i < commits; i++)
      await db.execute(`insert into ${table} ${rowsOf(rows, value)}`)
  }
}

const catchUp = (target: ServiceTarget): Promise<unknown> =>
  target.flood(8, () => toRequest('eve', `&until=current&after=${target.cursor}`))

/** Each of 200 users reads 16 kB a second. */
const syncSlowly = (target: ServiceTarget): Promise<unknown> =>
  concurrently(200, async (i) => {
    const socket = target.open()
    socket.write(toRequest(`eve-${i}`, ''))
    for (; !socket.destroyed; await pause(1000)) socket.read(16_000)
    target.note('closed')
  })

export const SYNC_ATTACKS: readonly SyncAttack[] = [
  {
    name: 'four pushes of 1 MB against a Zod schema',
    run: (target) => target.flood(4, () => toRequest('eve', '', ordersOf(1, 340_000, '{}'))),
  },
  {
    name: 'pushes of 50 users with as many mistakes as the limits allow',
    run(target) {
      const bodies = [ordersOf(4, 9999, '{}'), ordersOf(10, 49_999, '0')]
      let count = 0
      return target.flood(50, () => toRequest(`eve-${count++ % 50}`, '', bodies[count % 2]))
    },
  },
  {
    name: 'eight devices catch up past a million rows that are not synced',
    prepare: fill('t', 10, 100_000, 'i'),
    run: catchUp,
  },
  {
    name: 'eight devices catch up with a million rows',
    prepare: fill('note', 10, 100_000, 'i'),
    run: catchUp,
  },
  {
    name: '200 slow first syncs',
    prepare: fill('note', 4, 50_000, 'hex(randomblob(100))'),
    run: syncSlowly,
  },
  {
    name: '200 slow first syncs of rows of 2 MB',
    prepare: fill('note', 10, 1, 'randomblob(2000000)'),
    run: syncSlowly,
  },
  {
    name: 'pushes of 1,000 users that never end',
    run(target) {
      let count = 0
      const body = ' '.repeat(1_000_000)
      const next = (): Buffer => toRequest(`eve-${count++}`, '', body).subarray(0, -1)
      return target.keepOpen(1000, (socket) => socket.resume().write(next()))
    },
  },
  {
    name: 'first syncs of 100 users, again and again',
    prepare: fill('note', 1, 2000, 'i'),
    run(target) {
      let count = 0
      return target.flood(100, () => toRequest(`eve-${count++ % 100}`, '&until=current'))
    },
  },
]

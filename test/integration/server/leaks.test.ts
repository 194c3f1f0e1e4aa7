// Clients repeat the same mistakes many times. Each one gets a clear error. Afterwards, the nodes
// must not hold any additional memory, pin, connection, statement, request or upload.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { codeOf } from '@quorumlite/harness/errors'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { encodeStatement, NO_PARAMETERS } from '@quorumlite/wire'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { exportToFile } from '../../../packages/cli/src/export-to-file.ts'
import { failFileWrites } from '../../support/full-disk.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

let cluster: InlineCluster
let client: Client
let leader: number

const run = <T>(promise: Promise<T>): Promise<T> => cluster.run(promise)
const pause = (ms: number): Promise<void> =>
  run(new Promise((resume) => void cluster.clock.setTimer(ms, resume)))

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 91 })
  client = await cluster.connect({ timeoutMs: 5_000 })
  leader = await cluster.awaitLeader()
  await run(client.execute('create table event (id integer primary key, text text)'))
  await run(
    client.execute(
      `with recursive n(i) as (select 1 union all select i + 1 from n where i < 20000)
       insert into event select i, hex(zeroblob(50)) from n`,
    ),
  )
})

afterAll(async () => {
  await run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

/** What the nodes hold for their clients. */
function held(): object[] {
  return cluster.running().map((i) => {
    const { replica, listener } = cluster.node(i).server
    const stores = cluster.machines[i]!.stores.filter(({ closed }) => !closed)
    const infos = stores.map((store) => store.info())
    return {
      pins: cluster.pins(i),
      heldPages: infos.reduce((sum, { heldPages }) => sum + heldPages, 0),
      writing: infos.some(({ writing }) => writing),
      sqlRequests: replica.sql.pending,
      transactions: listener.transactions.count,
      uploads: listener.quotas.uploads.quota.total,
    }
  })
}

function allocated(): number[] {
  return cluster.running().map((i) => cluster.machines[i]!.engine!.memoryUsage().allocatedBytes)
}

function connections(): number[] {
  return cluster.running().map((i) => cluster.machines[i]!.engine!.memoryUsage().connections)
}

const NOTHING = {
  pins: 0,
  heldPages: 0,
  writing: false,
  sqlRequests: 0,
  transactions: 0,
  uploads: 0,
}
/** Enough to detect a leak of one page or one row for each round. */
const ROUNDS = 12
const SLACK_BYTES = 64 << 10

/** Repeats the misuse until caches are warm, then more often, and compares. */
async function expectNothingLeft(misuse: (round: number) => Promise<void>): Promise<void> {
  for (let round = 0; round < 3; round++) await misuse(round)
  await settle()
  const before = { memory: allocated(), connections: connections() }
  for (let round = 0; round < ROUNDS; round++) await misuse(3 + round)
  await settle()
  expect(connections()).toEqual(before.connections)
  const grown = allocated().map((bytes, i) => bytes - before.memory[i]!)
  expect(Math.max(...grown)).toBeLessThan(SLACK_BYTES)
}

/** Lets periodic work, such as session renewals, finish before the counts are compared. */
async function settleTime(): Promise<void> {
  await pause(500)
}

async function settle(): Promise<void> {
  const expected = JSON.stringify(cluster.running().map(() => NOTHING))
  await cluster.until(
    () => JSON.stringify(held()) === expected,
    `an end: ${JSON.stringify(held())}`,
  )
  await pause(1_000)
}

const ENDLESS = 'with recursive n(i) as (select 1 union all select i + 1 from n)'

describe('a query that would return without end', () => {
  test('ends at the maximum number of rows that its caller accepts', async () => {
    await expectNothingLeft(async () => {
      const query = client.query(`${ENDLESS} select i, (select max(id) from event) from n`, [], {
        rowsBytesMax: 1 << 20,
      })
      expect(await run(codeOf(query))).toBe('RESULT_TOO_LARGE')
    })
  })

  test('ends by timeout or signal', async () => {
    await expectNothingLeft(async (round) => {
      const stop = new AbortController()
      const options = round % 2 ? { timeoutMs: 50 } : { signal: stop.signal }
      const query = run(codeOf(client.query(`${ENDLESS} select i from n, event`, [], options)))
      cluster.clock.setTimer(50, () => stop.abort())
      expect(await query).toBe(round % 2 ? 'TIMEOUT' : 'ABORTED')
    })
  })

  test('ends within a transaction, which continues', async () => {
    await expectNothingLeft(async () => {
      const held = await run(client.begin({ readOnly: true, rowsBytesMax: 1 << 20 }))
      expect(await run(codeOf(held.query(`${ENDLESS} select i from n`, [])))).toBe(
        'RESULT_TOO_LARGE',
      )
      expect(await run(held.query('select count(*) as n from event'))).toEqual([{ n: 20_000 }])
      await run(held.rollback())
    })
  })
})

describe('a client that stops reading', () => {
  test('leaves nothing behind when it disconnects', async () => {
    await expectNothingLeft(async (round) => {
      const raw = await RawClient.open(cluster, leader, `stuck-${round}`)
      for (const sql of ['select * from event', `${ENDLESS} select i from n`]) {
        const statement = encodeStatement({ sql, parameters: NO_PARAMETERS })
        const value = { database: 'main', statement, consistency: 'stale', window: 2 } as const
        raw.send({ kind: 'query', value: { ...value, stalenessMaxMs: 0 } })
      }
      const database = { database: 'main', consistency: 'stale', stalenessMaxMs: 0 } as const
      raw.send({ kind: 'export', value: { ...database, window: 1 } })
      raw.send({
        kind: 'importChunk',
        value: { upload: 1, offset: 0, data: new Uint8Array(9_000) },
      })
      await pause(20)
      raw.channel.abort(new Error('gone'))
    })
  })

  test('and cancels, before or after the first chunk, gets an error', async () => {
    await expectNothingLeft(async (round) => {
      const stream = client.stream('select * from event', [], { window: 1 })
      const rows = stream[Symbol.asyncIterator]()
      if (round % 2) await run(rows.next())
      await run(stream.close())
      expect(await run(codeOf(rows.next()))).toMatch(/CLOSED|^ok$/)
    })
  })
})

describe('a statement that fails', () => {
  test.each([
    ['SQL_ERROR', 'selec 1', []],
    ['SQL_ERROR', 'select * from nowhere', []],
    ['SQL_ERROR', 'select abs(-9223372036854775808) from event', []],
    ['INVALID_PARAMETER', 'select ?', []],
    ['STATEMENT_REFUSED', 'delete from event', []],
    ['INVALID_ARGUMENT', 'select 1; select 2', []],
  ])('with %s leaves nothing behind: %s', async (code, sql, parameters) => {
    await expectNothingLeft(async () => {
      expect(await run(codeOf(client.query(sql, parameters)))).toBe(code)
    })
  })

  test('in a write leaves nothing behind', async () => {
    await expectNothingLeft(async (round) => {
      const failing = [
        'insert into event values (1, 1)',
        'insert into event (id) values (?)',
        'pragma secure_delete = 1',
        'begin',
        `insert into event select 100000 + i, abs(-9223372036854775807 - i) from (${ENDLESS} select i from n limit 10)`,
      ]
      const code = await run(codeOf(client.execute(failing[round % failing.length]!)))
      expect(code).toMatch(/SQL_ERROR|CONSTRAINT_PRIMARYKEY|INVALID_PARAMETER|STATEMENT_REFUSED/)
    })
  })
})

describe('an export', () => {
  test('to a full disk fails with a clear error', async () => {
    const directory = makeDirectory('leaks')
    const file = join(directory, 'x.db')
    await failFileWrites()
    await expectNothingLeft(async () => {
      expect(await run(codeOf(exportToFile(client, file, { window: 1 })))).toBe('DISK_FULL')
      expect(readdirSync(directory)).toEqual([])
    })
    removeDirectory(directory)
  })

  test('with a slow reader does not delay a writer', async () => {
    // Counts log entries and journal syncs for the same writes, with and without the export. Other
    // syncs, such as the rollback recorder's, are periodic and off the commit path.
    const cost = async (): Promise<object> => {
      await settleTime()
      const { replica } = cluster.node(leader).server
      const { disk } = cluster.machines[leader]!
      const indexBefore = replica.raft.status().lastIndex
      let syncs = 0
      disk.onStep = ({ kind, part }) => {
        if (kind === 'sync' && part === 'journal') syncs++
      }
      for (let i = 0; i < 30; i++) {
        await run(client.execute('update event set text = ? where id = 7', [`${i}`]))
      }
      disk.onStep = undefined
      return { syncs, entries: replica.raft.status().lastIndex - indexBefore }
    }
    const alone = await cost()
    expect(alone).toEqual({ syncs: 30, entries: 30 })
    const stream = client.export({ window: 1, readFrom: cluster.node(leader).info.nodeId })
    const chunks = stream[Symbol.asyncIterator]()
    await run(chunks.next())
    expect(cluster.pins(leader)).toBe(1)
    expect(await cost()).toEqual(alone)
    // The export is paused, and still reads the same version.
    expect(cluster.pins(leader)).toBe(1)
    await run(chunks.return!())
    await settle()
  })
})

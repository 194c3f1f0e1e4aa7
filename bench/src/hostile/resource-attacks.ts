// Clients that take what all clients share: stored results, sessions, the write lock, readers and
// memory.

import { randomBytes } from 'node:crypto'
import { clusterOf } from '@quorumlite/cluster'
import { type Attack, concurrently, type Target } from '@quorumlite/harness/hostile/attack'
import {
  encodeParameters,
  encodeStatement,
  encodeWrite,
  type ClientRequestBody,
  type Statement,
} from '@quorumlite/wire'

const READ = { database: 'main', consistency: 'stale', stalenessMaxMs: 0 } as const

export const RESOURCE_ATTACKS: readonly Attack[] = [
  {
    name: 'large RETURNING',
    run: (target) =>
      concurrently(3, async () => {
        const client = await target.connect()
        await target.repeat(60, () =>
          client.execute('REPLACE INTO sink VALUES (1, 1) RETURNING zeroblob(1000000)'),
        )
      }),
  },
  {
    name: 'unacknowledged results',
    run: (target) =>
      Promise.all([1_000_000, 60_000].map((bytes) => neverAcknowledge(target, bytes))),
  },
  {
    name: 'many sessions',
    async run(target) {
      const raw = await target.connectRaw()
      await target.repeat(900, () => raw.openSession())
    },
  },
  {
    name: '900 begins',
    run: (target) => sendAndForget(target, { kind: 'begin', value: { ...READ, readOnly: false } }),
  },
  {
    name: 'forgotten transactions',
    async run(target) {
      // Holders of the secret get 30 s for a transaction, whoever waits.
      await using owner = await target.connect()
      const { access } = clusterOf(owner)
      await access.grant('forgetful', 'write', 'main')
      const client = await target.connect((await access.createToken('forgetful')).token)
      void concurrently(10, () => target.count(client.begin()))
    },
  },
  {
    name: 'one-byte chunks',
    async run(target) {
      const raw = await target.connectRaw()
      const data = new Uint8Array(1)
      let offset = 0
      await target.repeat(500, () =>
        raw.request({ kind: 'importChunk', value: { upload: 1, offset: offset++, data } }),
      )
    },
  },
  {
    name: 'values of 60 MiB',
    async run(target) {
      const bytes = randomBytes(61 << 20)
      let start = 0
      // Each value differs from the last: unchanged pages would not be replicated.
      const next = (): Uint8Array => bytes.subarray(++start, start + (60 << 20))
      await concurrently(6, async () => {
        const client = await target.connect()
        await target.repeat(1, () => client.execute('REPLACE INTO sink VALUES (2, ?)', [next()]))
      })
    },
  },
  {
    name: 'open read transactions',
    run: (target) => sendAndForget(target, { kind: 'begin', value: { ...READ, readOnly: true } }),
  },
  {
    name: 'unread results',
    run: (target) =>
      concurrently(3, async () => {
        const raw = await target.connectRaw()
        raw.channel.pause()
        const statement = encodeStatement(statementOf('SELECT * FROM kv'))
        const value = { ...READ, statement, window: 64 }
        void concurrently(900, () => target.count(raw.request({ kind: 'query', value })))
      }),
  },
  {
    name: 'unread results of writes',
    async run(target) {
      const statements = [{ ...statementOf('SELECT zeroblob(50000000)'), rowsBytesMax: 1 << 30 }]
      const value = encodeWrite({ database: 'main', statements, foreignKeysOff: false })
      const operation = { kind: 'execute', value } as const
      for (let client = 0; client < 12; client++) {
        const raw = await target.connectRaw()
        const session = await raw.openSession()
        raw.channel.pause()
        let sequenceNumber = 0
        void concurrently(20, () => {
          const request = { session, sequenceNumber: ++sequenceNumber, lowWatermark: 0 }
          return target.count(raw.request({ kind: 'write', value: { request, operation } }))
        })
      }
    },
  },
  {
    name: 'query memory',
    async run(target) {
      const client = await target.connect()
      await target.repeat(2, () => client.query('SELECT a.v FROM kv a, kv b ORDER BY random()'))
    },
  },
]

async function sendAndForget(target: Target, body: ClientRequestBody): Promise<void> {
  const raw = await target.connectRaw()
  void concurrently(900, () => target.count(raw.request(body)))
}

/** Fills one session after the other with results of this size, and never raises a low watermark. */
async function neverAcknowledge(target: Target, bytes: number): Promise<void> {
  const raw = await target.connectRaw()
  const statements = [statementOf(`SELECT zeroblob(${bytes})`)]
  const value = encodeWrite({ database: 'main', statements, foreignKeysOff: false })
  let session: Promise<number>
  let sent = 0
  await target.repeat(6, async () => {
    const sequenceNumber = (sent++ % 500) + 1
    if (sequenceNumber === 1) session = raw.openSession()
    const request = { session: await session, sequenceNumber, lowWatermark: 0 }
    await raw.request({ kind: 'write', value: { request, operation: { kind: 'execute', value } } })
  })
}

function statementOf(sql: string): Statement {
  return { sql, parameters: encodeParameters([]) }
}

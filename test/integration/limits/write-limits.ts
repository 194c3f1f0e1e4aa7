import type { Client } from '@quorumlite/client'
import {
  STEPS_PER_TRANSACTION_MAX,
  DATABASE_PAGES_MAX,
  PAGE_BYTES,
  CONCURRENT_TRANSACTIONS_MAX,
  TRANSACTIONS_PER_STREAM_MAX,
  TRANSACTION_BYTES_MAX,
} from '@quorumlite/wire'
import { expect } from 'vitest'
import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/core/node/src/api/resolve-limits.ts'
import { write } from '../../support/raw-client.ts'
import type { LimitCases, Scene } from './limit-case.ts'
import { begin, chunk, expectProblem, flood, lowered, step, tokenOf, wait } from './scene-steps.ts'

export const WRITE_LIMITS: LimitCases = {
  outstandingRequestsMax: {
    value: NODE.outstandingRequestsMax,
    exceed: (scene) => floodWrites(scene, 2 * NODE.outstandingRequestsMax + 1, 0),
  },
  pendingWritesMax: {
    ...lowered('pendingWritesMax', 256),
    exceed: (scene) => floodWrites(scene, 257, 0),
  },
  pendingBytesMax: {
    value: NODE.pendingBytesMax,
    cluster: { node: { limits: { pendingBytesMax: 10_000, importBytesMax: 1 } } },
    exceed: (scene) => floodWrites(scene, 3, 4000),
  },
  requestBytesPerStreamMax: {
    ...lowered('requestBytesPerStreamMax', 50_000),
    exceed: (scene) => floodWrites(scene, 4, 20_000),
  },
  requestBytesMax: {
    ...lowered('requestBytesMax', 1 << 20),
    exceed: (scene) => floodWrites(scene, 4, 1_000_000),
  },

  transactionsPerStreamMax: {
    value: TRANSACTIONS_PER_STREAM_MAX,
    async exceed(scene) {
      const raw = await scene.openRaw()
      // An open transaction would keep other writers waiting for `transactionSilenceMs`.
      await flood(scene, raw, 900, () => begin(false)).finally(() => void raw.channel.close())
    },
  },
  concurrentTransactionsMax: {
    value: CONCURRENT_TRANSACTIONS_MAX,
    exceed: async (scene) =>
      flood(scene, await scene.openRaw(), 900, () => begin(false, 'main', true)),
  },
  stepsPerTransactionMax: {
    value: STEPS_PER_TRANSACTION_MAX,
    async exceed(scene) {
      const raw = await scene.openRaw()
      const transaction = await raw.begin()
      await flood(scene, raw, 50, () => step(transaction, 'select 1')).finally(
        () => void raw.channel.close(),
      )
    },
  },
  transactionTotalMs: {
    value: NODE.transactionTotalMs,
    exceed: ({ cluster, client }) =>
      cluster.run(client.begin({ timeoutMs: NODE.transactionTotalMs + 1 })),
  },
  tokenTransactionTotalMs: {
    value: NODE.tokenTransactionTotalMs,
    async exceed(scene) {
      const client = await connectWithToken(scene)
      await scene.cluster.run(client.begin({ timeoutMs: NODE.tokenTransactionTotalMs + 1 }))
    },
  },
  contendedTransactionIdleMs: {
    value: NODE.contendedTransactionIdleMs,
    async exceed(scene) {
      const client = await connectWithToken(scene)
      const forgotten = Array.from({ length: 10 }, () => client.begin())
      const first = await scene.cluster.run(Promise.any(forgotten))
      await wait(scene, 8_000)
      await scene.cluster.run(first.execute('select 1'))
    },
  },
  transactionSilenceMs: {
    value: NODE.transactionSilenceMs,
    async exceed({ cluster, client, openRaw }) {
      await cluster.run(client.createDatabase('own'))
      const raw = await openRaw()
      const transaction = await raw.begin('own', false, 60_000)
      await cluster.run(client.database('own').execute('create table t(v)'))
      await raw.ask(step(transaction, 'select 1'))
    },
  },

  uploadIdleMs: {
    ...lowered('uploadIdleMs', 500),
    async exceed(scene) {
      const raw = await scene.openRaw()
      await raw.ask(chunk(1, 1))
      await wait(scene, 501)
      await raw.ask(chunk(1, 1, 1))
    },
  },
  uploadsPerStreamMax: {
    value: NODE.uploadsPerStreamMax,
    async exceed({ openRaw }) {
      const raw = await openRaw()
      for (let id = 0; id <= NODE.uploadsPerStreamMax; id++) await raw.ask(chunk(id, 1))
    },
  },
  importBytesMax: {
    ...lowered('importBytesMax', 1000),
    exceed: async ({ openRaw }) => (await openRaw()).ask(chunk(1, 1001)),
  },
  uploadBytesPerStreamMax: {
    ...lowered('uploadBytesPerStreamMax', 500),
    async exceed({ openRaw }) {
      const raw = await openRaw()
      for (const id of [1, 2]) await raw.ask(chunk(id, 501))
    },
  },
  uploadBytesMax: {
    ...lowered('uploadBytesMax', 1000),
    async exceed(scene) {
      for (const bytes of [5000, 900]) await (await scene.openRaw()).codeOf(chunk(1, bytes))
      await expectProblem(scene, 'uploadBytesMax')
      await (await scene.openRaw()).ask(chunk(1, 101))
    },
  },

  transactionBytesMax: { value: TRANSACTION_BYTES_MAX, exceed: (scene) => insertMib(scene, 257) },
  temporaryBytesMax: {
    ...lowered('temporaryBytesMax', 1 << 20),
    exceed: ({ cluster, client }) =>
      cluster.run(
        client.transaction((tx) => tx.execute('create temp table big as select zeroblob(1 << 20)')),
      ),
  },
  pageMemoryBytes: {
    ...lowered('pageMemoryBytes', 1 << 20),
    async exceed(scene) {
      for (let i = 0; i < 3; i++) await insertMib(scene, 1)
      const rows = await scene.cluster.run(
        scene.client.query('select sum(length(hex(v))) n from t'),
      )
      expect(rows).toEqual([{ n: 6 << 20 }])
      expect(scene.cluster.machines[0]!.engine!.memoryUsage().evictions).toBeGreaterThan(0)
    },
  },
  memoryBytesMax: {
    ...lowered('memoryBytesMax', 48 << 20),
    // Any other write would move to a write thread.
    exceed: ({ cluster, client }) =>
      cluster.run(
        client.transaction(async (tx) => {
          for (let mib = 0; mib < 48; mib++)
            await tx.execute('insert into t values (zeroblob(1 << 20))')
        }),
      ),
  },
  scratchBaseBytes: {
    ...lowered('scratchBaseBytes', 0),
    async exceed({ cluster, client }) {
      await cluster.run(client.createDatabase('small'))
      await cluster.run(client.setSizeLimit(1 << 20, { database: 'small' }))
      const tx = await cluster.run(client.database('small').begin({ long: true }))
      await cluster.run(tx.execute('create temp table x (v)'))
      for (let i = 0; i < 30; i++)
        await cluster.run(tx.execute('insert into x values (zeroblob(1000000))'))
    },
  },
  databaseBytesMax: {
    // The page names the round number, less one page.
    value: (DATABASE_PAGES_MAX + 1) * PAGE_BYTES,
    async exceed(scene) {
      await scene.cluster.run(scene.client.setSizeLimit(1 << 20))
      await insertMib(scene, 1)
    },
  },
}

/** The writes wait behind a transaction, so that all are pending at once. */
async function floodWrites(scene: Scene, count: number, bytes: number): Promise<void> {
  const raw = await scene.openRaw()
  await raw.openSession()
  const transaction = await raw.begin()
  try {
    await flood(scene, raw, count, () => write(raw.key(), `select 1${' '.repeat(bytes)}`))
  } finally {
    await raw.ask({ kind: 'rollback', value: { transaction } })
  }
}

async function connectWithToken(scene: Scene): Promise<Client> {
  return scene.cluster.connect({ secret: undefined, token: await tokenOf(scene, 'tenant') })
}

function insertMib({ cluster, client }: Scene, mib: number): Promise<unknown> {
  return cluster.run(
    client.batch(Array.from({ length: mib }, () => 'insert into t values (zeroblob(1 << 20))')),
  )
}

// Runs the `Database` conformance suite against each way to obtain a database.

import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import {
  type Client,
  connect,
  type Database,
  generateSecret,
  open,
  type Quorumlite,
} from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, beforeAll, beforeEach, describe } from 'vitest'
import { testDatabase } from '../../conformance/database-cases.ts'

/** The default timeout is too short for a busy machine. */
const clientOptions = { timeoutMs: 120_000 }
const secret = generateSecret()
const dataDir = makeDirectory('conformance')
const options = { dataDir, bootstrap: true, secret, client: clientOptions }
let owner: Quorumlite
let databaseCount = 0

beforeAll(async () => {
  owner = await open(options)
})

afterAll(async () => {
  await owner.close()
  removeDirectory(dataDir)
})

const SUBJECTS: Record<string, () => Promise<{ client: Client; close(): Promise<unknown> }>> = {
  // The owner stays open, because the next three subjects use its node.
  'open()': async () => ({ client: owner.client, close: () => Promise.resolve() }),
  'connect()': async () => {
    const client = await connect({ ...clientOptions, addresses: owner.node.addresses, secret })
    return { client, close: () => client.close() }
  },
  'connect() with a tiny page cache': async () => {
    const { addresses } = owner.node
    const client = await connect({ ...clientOptions, addresses, secret, pageCacheBytes: 16_384 })
    return { client, close: () => client.close() }
  },
  'a guest': () => open({ ...options, guest: true }),
  'createTestDatabase()': () => createTestDatabase({ client: clientOptions }),
}

describe.each(Object.entries(SUBJECTS))('%s', (_, start) => {
  const harness = {} as { client: Client; db: Database }

  beforeAll(async () => {
    const subject = await start()
    harness.client = subject.client
    return () => subject.close()
  })

  beforeEach(async () => {
    const name = `test-${databaseCount++}`
    await harness.client.createDatabase(name)
    harness.db = harness.client.database(name)
    return () => harness.client.dropDatabase(name)
  })

  testDatabase(harness)
})

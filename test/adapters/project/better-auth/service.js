// One process of a service: Better Auth on an embedded node. The test sends its requests over IPC.

import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import { betterAuth } from 'better-auth'
import { getMigrations } from 'better-auth/db/migration'
import { open } from 'quorumlite'

const BASE_URL = 'http://localhost'

process.on('disconnect', () => process.exit(1))
const node = await open({
  ...JSON.parse(process.argv[2]),
  client: { timeoutMs: 120_000, waitForMajority: true },
})

let resume

/** Runs between the two inserts of a sign-up, so that the test can kill the leader there. */
async function beforeAccount(_, context) {
  if (!context.headers.has('x-pause')) return
  process.send({ id: 'paused' })
  await new Promise((resolve) => (resume = resolve))
}

const options = {
  database: {
    dialect: new QuorumliteDialect({ database: node.db }),
    type: 'sqlite',
    transaction: true,
  },
  baseURL: BASE_URL,
  secret: 'kX9f2LqV7mZp4TbW8sRc1NdH6yGj3AeU',
  emailAndPassword: { enabled: true },
  databaseHooks: { account: { create: { before: beforeAccount } } },
  logger: { disabled: true },
}
let auth

const commands = {
  async migrate() {
    const { toBeCreated, toBeAdded, runMigrations } = await getMigrations(options)
    await runMigrations()
    auth = betterAuth(options)
    return [...toBeCreated, ...toBeAdded].map(({ table }) => table)
  },
  async request({ path, body, headers }) {
    const init = {
      headers: { ...headers, 'content-type': 'application/json', origin: BASE_URL },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    }
    const response = await auth.handler(new Request(`${BASE_URL}/api/auth/${path}`, init))
    const cookie = response.headers.getSetCookie()[0]?.split(';')[0]
    return { status: response.status, cookie, body: await response.json().catch(() => null) }
  },
  query: ({ sql }) => node.db.query(sql),
  async isLeader() {
    return (await node.db.query('select 1', [], { readFrom: 'leader' })).nodeId === node.node.nodeId
  },
  resume: () => resume?.(),
}

process.on('message', async ({ id, command, argument }) => {
  process.send({ id, result: await commands[command](argument) })
})
process.send({ id: 'started' })

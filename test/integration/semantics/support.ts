import type { Client, Database, QueryOptions } from '@quorumlite/client'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { FakeTerminal, startShell } from '../../support/fake-terminal.ts'
import { InlineCluster, type InlineClusterOptions } from '../../support/inline-cluster.ts'

/** One cluster in virtual time for all tests of a file, and an empty database for each test. */
export function useCluster(options: InlineClusterOptions) {
  let cluster: InlineCluster
  let client: Client
  let db: Database
  let count = 0

  beforeAll(async () => {
    cluster = await InlineCluster.start(options)
    client = await cluster.connect()
  })

  beforeEach(async () => {
    const name = `test-${count++}`
    await cluster.run(client.createDatabase(name))
    db = client.database(name)
  })

  afterAll(async () => {
    await cluster.run(client.close())
    await cluster.close()
    expect(cluster.failures).toEqual([])
  })

  return {
    get cluster() {
      return cluster
    },
    get client() {
      return client
    },
    get db() {
      return db
    },
    get nodeIds() {
      return cluster.running().map((i) => cluster.node(i).server.replica.nodeId)
    },
    run: <T>(promise: Promise<T>) => cluster.run(promise),
    execute: (sql: string) => cluster.run(db.execute(sql)),
    rows: async (sql: string, read: QueryOptions = {}) => [
      ...(await cluster.run(db.query(sql, [], { ...read, values: true }))),
    ],
    /** Runs a script in the shell. Returns one line of JSON for each result; throws what the shell prints as error. */
    async shell(script: string | Buffer): Promise<string> {
      const terminal = new FakeTerminal({ isTTY: false })
      const { exit } = startShell(cluster, terminal, { database: db.name, mode: 'json' })
      terminal.input.end(script)
      if ((await cluster.run(exit)) !== 0) throw new Error(terminal.errors.join('\n'))
      return terminal.text
    },
  }
}

import { PostgresServer } from '@quorumlite/harness/postgres-server'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import type { Client, Database } from 'quorumlite'
import {
  loadFromPostgres,
  type PostgresLoadOptions,
  type PostgresLoadResult,
} from 'quorumlite/load'
import { afterAll, beforeAll } from 'vitest'

export interface Imported extends PostgresLoadResult {
  readonly name: string
  readonly db: Database
  /** Returns the rows of a query as arrays. */
  readonly rows: (sql: string) => Promise<unknown[][]>
  readonly objects: (kind: string) => string[]
}

export type Servers = ReturnType<typeof serversForSuite>

/** A PostgreSQL server and a node, which the tests of a suite share. */
export function serversForSuite() {
  let count = 0
  const servers = {
    postgres: undefined as unknown as PostgresServer,
    cluster: undefined as unknown as ProcessCluster,
    client: undefined as unknown as Client,
    /** Runs a script in a new PostgreSQL database. */
    create(script: string, options?: string): { name: string; url: string } {
      const name = `db${count++}`
      return { name, url: servers.postgres.create(name, script, options) }
    },
    async load(
      script: string,
      options?: PostgresLoadOptions,
      createOptions?: string,
    ): Promise<Imported> {
      const { name, url } = servers.create(script, createOptions)
      const result = await loadFromPostgres(servers.client, name, url, options)
      const db = servers.client.database(name)
      return {
        ...result,
        name,
        db,
        rows: async (sql) =>
          (await db.query(sql, [], { integers: 'mixed' })).map((row) => Object.values(row)),
        objects: (kind) =>
          result.findings
            .filter((it) => it.kind === kind)
            .map((it) => it.object)
            .toSorted(),
      }
    },
  }
  beforeAll(async () => {
    servers.postgres = await PostgresServer.start('fsync=off', 'autovacuum=off')
    servers.cluster = await ProcessCluster.start(1)
    servers.client = await servers.cluster.connect()
  })
  afterAll(async () => {
    await servers.cluster?.[Symbol.asyncDispose]()
    await servers.postgres?.[Symbol.asyncDispose]()
  })
  return servers
}

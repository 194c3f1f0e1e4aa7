import type { Client } from '@quorumlite/client'
import { clusterOf, type ClusterAccess, type CreatedToken } from '@quorumlite/cluster'
import type { AuditEvent } from '@quorumlite/node'
import type { AccessRole, QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished } from 'vitest'
import { InlineCluster, type InlineClusterOptions } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

export interface Tenants {
  /** Machine 0 leads. */
  readonly cluster: InlineCluster
  /** Has the secret. */
  readonly root: Client
  readonly access: ClusterAccess
  readonly run: <T>(promise: Promise<T>) => Promise<T>
  /** The code of the error, or 'ok'. */
  readonly codeOf: (promise: Promise<unknown>) => Promise<string>
  readonly tokenFor: (
    principal: string,
    role: AccessRole,
    database: string,
  ) => Promise<CreatedToken>
  /** Its default database is `shop`. */
  readonly connect: (token: CreatedToken) => Promise<Client>
  readonly openRaw: (token: CreatedToken, machine?: number) => Promise<RawClient>
  readonly audits: () => AuditEvent[]
}

/** A cluster with the databases `shop` and `bank`, which each have an empty table `t`. It is closed after the test. */
export async function startTenants(options: Partial<InlineClusterOptions> = {}): Promise<Tenants> {
  const cluster = await InlineCluster.start({ seed: 1, ...options })
  onTestFinished(async () => {
    expect(cluster.failures).toEqual([])
    await cluster.close()
  })
  const run: Tenants['run'] = (promise) => cluster.run(promise)
  const root = await cluster.connect()
  const { access } = clusterOf(root)
  for (const name of ['shop', 'bank']) {
    await run(root.createDatabase(name))
    await run(root.database(name).execute('create table t (v)'))
  }
  const setupEvents = cluster.events.length
  let peers = 0
  return {
    cluster,
    root,
    access,
    run,
    codeOf: (promise) =>
      run(
        promise.then(
          () => 'ok',
          ({ code }: QuorumliteError) => code,
        ),
      ),
    async tokenFor(principal, role, database) {
      await run(access.grant(principal, role, database))
      return run(access.createToken(principal))
    },
    connect: ({ token }) => cluster.connect({ secret: undefined, token, database: 'shop' }),
    openRaw: ({ token }, machine = 0) =>
      RawClient.open(cluster, machine, `raw-${peers++}`, undefined, token),
    audits: () =>
      cluster.events
        .slice(setupEvents)
        .flatMap(({ event }) => (event.kind === 'audit' ? [event] : [])),
  }
}

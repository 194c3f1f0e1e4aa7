import type { Client, Database, Transaction } from '@quorumlite/client'
import type { LocalWriter, SqlValue } from '@quorumlite/wire'
import { expect, onTestFinished } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

/** Three simulated nodes, of which the first leads, and the application in the second one's process. */
export interface LocalCluster {
  readonly cluster: InlineCluster
  /** The client of the application. */
  readonly db: Client
  /** A client on another machine. */
  readonly remote: Client
  /** The statements that have run in the thread of the application. */
  readonly ranLocally: string[]
  /** Texts that run as another text in that thread, which stands for a bug that changes an outcome. */
  readonly forged: Map<string, string>
  readonly pause: (ms: number) => Promise<void>
}

/** Runs `body` while the virtual clock advances. */
export async function withLocalCluster(
  schema: string,
  body: (context: LocalCluster) => Promise<void>,
  seed = 1,
): Promise<void> {
  const cluster = await InlineCluster.start({ seed })
  onTestFinished(() => cluster.close())
  const [ranLocally, forged] = [[] as string[], new Map<string, string>()]
  const observe = (writer: LocalWriter): Partial<LocalWriter> => ({
    run(statement, clock) {
      const { sql } = statement
      const outcome = writer.run({ ...statement, sql: forged.get(sql) ?? sql }, clock)
      if (typeof outcome === 'string') return outcome
      ranLocally.push(sql)
      return { ...outcome, statement: { ...outcome.statement, sql } }
    },
  })
  const remote = await cluster.connect()
  const db = await cluster.run(cluster.connectingEmbedded(1, {}, observe))
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => cluster.clock.setTimer(ms, resolve))
  await cluster.run(remote.execute(schema))
  // The first query makes the node ask for a read lease, with which it learns of commits at once.
  await cluster.run(db.query('select 1').then(() => pause(100)))
  await cluster.run(body({ cluster, db, remote, ranLocally, forged, pause }))
  expect(cluster.failures).toEqual([])
}

export async function valuesOf(db: Database | Transaction, sql: string): Promise<SqlValue[]> {
  const options = { values: true } as const
  return (await ('name' in db ? db.query(sql, [], options) : db.query(sql, [], options))).flat()
}

/** The value of a counter of the leader. */
export async function counted({ cluster }: LocalCluster, name: string): Promise<number> {
  const { metrics } = await cluster.node(cluster.leader()!).collectMetrics()
  return metrics[`quorumlite_${name}_total`]!.samples[0]!.value
}

import type { OutcomeUnknownError } from '@quorumlite/client'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

const MACHINES = [0, 1, 2]

test('an unknown outcome can be requested later with its handle', async () => {
  const cluster = await InlineCluster.start({ seed: 1 })
  const client = await cluster.connect({ timeoutMs: 5_000, outcomeGraceMs: 0 })
  await cluster.run(client.execute('create table t (a)'))
  const { raft } = cluster.node(await cluster.awaitLeader()).server.replica
  const { lastIndex } = raft
  const writing = client.execute('insert into t values (1)')
  await cluster.until(() => raft.lastIndex > lastIndex, 'an entry')
  for (const i of MACHINES) cluster.crash(i)
  const error = await cluster.run(writing.catch((cause: unknown) => cause as OutcomeUnknownError))
  expect(error).toMatchObject({ code: 'OUTCOME_UNKNOWN' })
  const { session, sequenceNumber } = (error as OutcomeUnknownError).details
  for (const i of MACHINES) await cluster.launchNode(i)
  await cluster.awaitLeader()
  await cluster.clock.advance(250_000)
  const outcome = await cluster.run(
    client.outcomeOf({ session: session!, sequenceNumber: sequenceNumber! }),
  )
  const [row] = await cluster.run(client.query<{ n: number }>('select count(*) n from t'))
  expect(outcome.kind).toBe(row!.n === 1 ? 'executed' : 'not-executed')
  await cluster.run(client.close())
  await cluster.close()
})

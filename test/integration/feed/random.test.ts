// A copy plus the changes after its cursor equals the database.

import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { createSeededRandom, randomInteger, systemClock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { LEADER_FAULTS } from '../../support/leader-faults.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { iteratorConsumer, webhookConsumer } from './consumers.ts'
import { runRandomChanges, type Stage } from './random-run.ts'
import { changesetConsumer, duckDBConsumer } from './sink-consumers.ts'

const ROUNDS = scaled(2, { nightly: 100 })

test('with virtual time and all faults of a leader, each consumer equals the database', async () => {
  const random = createSeededRandom(SEED)
  const cluster = await InlineCluster.start({ seed: SEED })
  const { clock } = cluster
  const operator = await cluster.connect()
  const stage: Stage = {
    clock,
    connect: () => cluster.connect(),
    async loseLeader() {
      const { inject } = LEADER_FAULTS[randomInteger(random, 0, LEADER_FAULTS.length - 1)]!
      await inject(cluster, await cluster.awaitLeader(), random, operator)
    },
    run: (promise) => cluster.run(promise, 600_000),
  }
  const seen = new Set<string>()
  const iterator = (name: string, exactlyOnce: boolean, snapshots: number) => ({
    [name]: iteratorConsumer(clock, random.fork(name), { exactlyOnce, snapshots, seen }),
  })
  const consumers = {
    ...iterator('one snapshot', true, 0),
    ...iterator('many snapshots', true, 0.5),
    ...iterator('at least once', false, 0.2),
    webhook: webhookConsumer(clock, random.fork('webhook')),
    changesets: changesetConsumer(random.fork('changesets')),
  }
  await runRandomChanges(stage, random, consumers, { rounds: ROUNDS, requests: 30, lifeMsMax: 300 })
  expect([...seen]).toEqual(
    expect.arrayContaining([
      'reset',
      'reload',
      'copied insert',
      'insert',
      'update',
      'delete',
      'schema',
    ]),
  )
  expect(cluster.failures).toEqual([])
  await cluster.close()
})

test('with processes, write threads and killed leaders, each consumer equals the database', async () => {
  const random = createSeededRandom(SEED)
  await using cluster = await ProcessCluster.start()
  await using operator = await cluster.connect()
  const stage: Stage = {
    clock: systemClock,
    connect: () => cluster.connect(),
    async loseLeader() {
      const leader = await cluster.leader(operator)
      await cluster.restart(leader)
    },
    run: (promise) => promise,
  }
  const options = { exactlyOnce: true, snapshots: 0.1, seen: new Set<string>() }
  const consumers = {
    iterator: iteratorConsumer(systemClock, random.fork('iterator'), options),
    changesets: changesetConsumer(random.fork('changesets')),
    DuckDB: duckDBConsumer(cluster, operator, random.fork('DuckDB')),
  }
  const rounds = Math.ceil(ROUNDS / 2)
  await runRandomChanges(stage, random, consumers, { rounds, requests: 40, lifeMsMax: 1000 })
})

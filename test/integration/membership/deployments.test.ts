// Instances that come and go, in virtual time. The deployment layer of the simulator mixes these
// cases with faults.

import { clusterOf } from '@quorumlite/cluster'
import { DEFAULT_NODE_LIMITS } from '@quorumlite/node'
import { toPrometheusText } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { Coverage } from '../../sim/coverage.ts'
import { DeploymentRun } from '../../sim/deployment/run.ts'
import { Trace } from '../../sim/trace.ts'
import type { Instance } from '../../support/instances.ts'
import { SEED } from '../../support/seed.ts'
import { deploy } from './deploy.ts'

/** A vote returns after 30 s, and after twice that if the leader has it. */
const RETURN_MS = 90_000

test('a listed voter that is removed gives its vote to an added instance, whatever the majority', async () => {
  const { instances, inline, client, first, added, close, idOf } = await deploy('listed', 2)
  const nodeId = idOf(first[1]!)
  await close(first[0]!)
  await close(first[1]!)
  const before = await inline.run(clusterOf(client).status())
  expect(before.problems.filter((problem) => problem.startsWith('no standby'))).toEqual([
    expect.stringContaining(
      `replaced node ${nodeId} yet: if the node is permanently gone, remove it`,
    ),
  ])
  await inline.run(clusterOf(client).removeNode(nodeId))
  await inline.until(() => instances.voters.length === 3, 'three voters')
  expect(instances.voters).toEqual([first[2], ...added])
  const { problems } = await inline.run(clusterOf(client).status())
  expect(problems.join()).toContain('a majority of the voters are not listed in the peers option')
  expect(problems.join()).not.toContain('no standby')
})

test('when all voters stop together, the leadership moves once, to an instance that stays', async () => {
  const { instances, inline, first, added, close } = await deploy('shared name', 3)
  const termOf = () => instances.nodeOf(added[0]!)!.server.replica.raft.term
  const before = termOf()
  await close(...first)
  await inline.awaitLeader()
  expect(instances.voters).toEqual(added)
  expect(termOf()).toBe(before + 1)
})

test('after a rolling restart, the votes are where they were', async () => {
  const { instances, inline, first, close } = await deploy('listed', 2)
  for (const instance of first) {
    await close(instance)
    expect(instances.voters).toHaveLength(3)
    await instances.start(instance)
    await instances.whenReady()
  }
  await inline.until(
    () => first.every((it) => instances.voters.includes(it)),
    'return of the votes',
    RETURN_MS,
  )
})

test('a vote that was passed on twice returns to its first holder, also from a leader', async () => {
  const { instances, inline, client, first, added, close, idOf } = await deploy('listed', 2)
  await close(first[0]!)
  const newVoter = added.find((it) => instances.voters.includes(it))!
  await close(newVoter)
  const last = added.find((it) => it !== newVoter)!
  await inline.run(clusterOf(client).transferLeadership(idOf(last)))
  await instances.start(first[0]!)
  await inline.until(
    () => first.every((it) => instances.voters.includes(it)),
    'return of the vote',
    RETURN_MS,
  )
})

test.for(['shared name', 'listed'] as const)(
  'no vote returns to a node that a guest has restarted (%s)',
  { tags: ['nightly'] },
  async (naming) => {
    const { instances, inline, client, first, added, close, wait } = await deploy(naming, 3)
    for (const instance of first) {
      await close(instance)
      await instances.start(instance, { isTakeover: true })
      await instances.whenReady()
    }
    await wait(40_000)
    expect(instances.voters).toEqual(added)
    for (const instance of first) instances.kill(instance)
    await inline.run(client.execute('insert into t values (1)'))
  },
)

test('a node that a guest has restarted takes a vote that no other member can take', async () => {
  const { instances, inline, first, added, close } = await deploy('shared name', 1)
  await close(added[0]!)
  await instances.start(added[0]!, { isTakeover: true })
  await instances.whenReady()
  await close(first[0]!)
  await inline.awaitLeader()
  expect(instances.voters).toEqual(instances.running)
})

test(
  'listed nodes get their votes back if the guests keep running them',
  { tags: ['nightly'] },
  async () => {
    const { instances, first, close, wait } = await deploy('listed', 3)
    await close(...first)
    for (const instance of first) await instances.start(instance, { isTakeover: true })
    await wait(14 * 60_000)
    expect(instances.voters).not.toContain(first[0])
    await wait(2 * 60_000)
    expect(instances.voters).toEqual(first)
  },
)

test.for([
  { restarts: 2, isTakeover: false },
  { restarts: 2, isTakeover: true },
  { restarts: 3, isTakeover: true },
] as const)(
  'the majority returns from canaries after $restarts restarts (takeover: $isTakeover)',
  async ({ restarts, isTakeover }) => {
    const { instances, inline, client, first, added, close, wait } = await deploy('shared name', 2)
    for (const instance of first.slice(-restarts)) {
      await close(instance)
      await instances.start(instance, { isTakeover })
      await instances.whenReady()
    }
    await wait(40_000)
    for (const canary of added) instances.kill(canary)
    await inline.run(client.execute('insert into t values (1)'))
  },
)

test.for([
  { extras: 2, reloads: 3 },
  { extras: 3, reloads: 1 },
])(
  'a PM2 reload of $reloads listed nodes leaves no vote on $extras added ones',
  async ({ extras, reloads }) => {
    const { instances, inline, first, close } = await deploy('listed', extras)
    for (const instance of first.slice(0, reloads)) {
      await close(instance)
      await instances.start(instance, { isTakeover: true })
      await instances.whenReady()
    }
    await inline.until(
      () => first.every((it) => instances.voters.includes(it)),
      'return of the votes',
      RETURN_MS,
    )
  },
)

test.for(['at once', 'one after the other', 'by kills'])(
  'listed nodes that stop %s before two added ones start without those',
  { tags: ['nightly'] },
  async (how) => {
    const { instances, inline, client, first, added, close, wait } = await deploy('listed', 2)
    if (how === 'at once') await close(...first)
    for (const instance of first.filter(({ isUp }) => isUp)) {
      if (how === 'by kills') instances.kill(instance)
      else await close(instance)
      await wait(12_000)
    }
    await close(...added)
    for (const instance of first) await instances.start(instance)
    await instances.whenReady()
    await inline.run(client.execute('insert into t values (1)'))
  },
)

test('former instances are no problem, and a purge names and removes them', async () => {
  const { instances, inline, client, first, close, wait, idOf } = await deploy('shared name', 3)
  const formerIds = first.map(idOf)
  await close(...first)
  // This instance crashes before it has caught up.
  const [crashed] = await instances.add(1, { joinOnly: true })
  await inline.until(() => instances.state?.members.get(7) !== undefined, 'its admission')
  instances.kill(crashed!)
  await wait(2_000)
  const cluster = clusterOf(client)
  expect(await inline.run(cluster.status())).toMatchObject({ healthy: true, problems: [] })
  const { metrics } = inline.node(await inline.awaitLeader()).server.replica.currentMetrics()
  expect(toPrometheusText(metrics).match(/(?<=peer_connected\{.*\} )\d/g)).toEqual(['1', '1'])

  const members = await inline.run(cluster.purge())
  const absentIds = members.filter(({ state }) => state === 'absent').map(({ nodeId }) => nodeId)
  expect(absentIds.toSorted((a, b) => a - b)).toEqual([...formerIds, 7].toSorted((a, b) => a - b))
  expect(members.filter(({ state }) => state === 'purged')).toHaveLength(3)
  await instances.start(first[0]!)
  await inline.until(() => inline.failures.length > 0, 'its refusal')
  expect(inline.failures[0]!.cause).toMatchObject({ code: 'REMOVED', details: { mayRejoin: true } })
})

test.for([
  ['listed member', 'listed', 2],
  ['voter', 'shared name', 1],
] as const)(
  'an absent %s is a problem, and fails a purge, which then removes no member',
  async ([, naming, extras]) => {
    const { instances, inline, client, first, added, close, idOf } = await deploy(naming, extras)
    const nodeId = idOf(first[1]!)
    await close(added[0]!)
    await close(first[1]!)
    const { problems } = await inline.run(clusterOf(client).status())
    expect(problems.join().match(/node \d is not responding:/g)).toEqual([
      `node ${nodeId} is not responding:`,
    ])
    await expect(inline.run(clusterOf(client).purge())).rejects.toThrow(
      `node ${nodeId} (db-1) is unreachable`,
    )
    expect(instances.state!.members.removed()).toEqual([])
  },
)

test('a purge waits for a standby that restarts', async () => {
  const { instances, inline, client, added, close, wait } = await deploy('shared name', 1)
  await close(added[0]!)
  const purge = clusterOf(client).purge()
  await wait(7_000)
  await instances.start(added[0]!)
  expect((await inline.run(purge)).map(({ state }) => state)).toEqual(Array(4).fill('purged'))
})

test('no member expires because the wall clock is 28 days ahead, not even under a new leader', async () => {
  const limits = { memberExpiryMs: 60_000 }
  const { instances, inline, client, added, close, wait, idOf } = await deploy('listed', 1, {
    limits,
  })
  const nodeId = idOf(added[0]!)
  await close(added[0]!)
  await inline.until(() => !!instances.state?.members.get(nodeId)?.awaySinceMs, 'the record')
  inline.clock.shiftWall(28 * 24 * 3_600_000)
  for (let leaders = 0; leaders < 2; leaders++) {
    await inline.run(client.execute('insert into t values (1)'))
    await wait(3_000)
    expect(instances.state!.members.removed()).toEqual([])
    await inline.run(clusterOf(client).transferLeadership())
  }
})

test('nodes that start without the later holders of their votes name those', async () => {
  const { instances, inline, first, added, close, wait, idOf } = await deploy('shared name', 2)
  const holders = added.map(idOf)
  for (const instance of [...first, ...added]) await close(instance)
  for (const instance of first) await instances.start(instance)
  await wait(5_000)
  for (const { machine } of first)
    for (const id of holders)
      expect(inline.machines[machine]!.health?.reason).toContain(`node ${id} (`)
})

test('an idle client follows two replacements of all members, and reads from a new one by its id', async () => {
  const { instances, inline, client, first, close, wait, idOf } = await deploy('shared name', 0)
  let old = first
  for (let round = 0; round < 2; round++) {
    const added = await instances.add(3, { joinOnly: true })
    await instances.whenReady()
    await close(...old)
    await wait(1_000)
    old = added
  }
  const readFrom = idOf(old[2]!)
  expect((await inline.run(client.query('select 1', [], { readFrom }))).nodeId).toBe(readFrom)
  await expect(inline.run(client.query('select 1', [], { readFrom: 99 }))).rejects.toMatchObject({
    code: 'NOT_A_MEMBER',
  })
})

test('a member that is gone is removed although the leader keeps changing, unless peers lists it', async () => {
  const limits = { memberExpiryMs: 60_000 }
  const { instances, inline, client, first, added, close, wait, idOf } = await deploy('listed', 2, {
    limits,
  })
  const [listedId, goneId] = [idOf(first[0]!), idOf(added[1]!)]
  await close(added[1]!)
  await close(first[0]!)
  for (let i = 0; i < 8; i++) {
    await wait(10_000)
    await inline.run(client.execute('insert into t values (1)'))
    await inline.run(clusterOf(client).transferLeadership())
  }
  await inline.awaitLeader()
  expect(instances.state!.members.expired()).toEqual([goneId])
  await inline.run(clusterOf(client).removeNode(listedId))
  for (const instance of [added[1]!, first[0]!]) await instances.start(instance)
  await inline.until(() => inline.failures.length === 2, 'refusal of both')
  const mayRejoin = ({ machine }: Instance) =>
    inline.failures.find((it) => it.machine === machine)!.cause
  expect(mayRejoin(added[1]!)).toMatchObject({ code: 'REMOVED', details: { mayRejoin: true } })
  expect(mayRejoin(first[0]!)).not.toMatchObject({ details: { mayRejoin: true } })
})

test('an operator can keep a member out that has already expired', async () => {
  const { instances, inline, client, added, close, idOf } = await deploy('listed', 1, {
    limits: { memberExpiryMs: 5_000 },
  })
  const nodeId = idOf(added[0]!)
  await close(added[0]!)
  await inline.until(() => instances.state!.members.mayRejoin(nodeId), 'its expiry')
  await inline.run(clusterOf(client).removeNode(nodeId))
  expect(instances.state!.members.expired()).toEqual([])
})

test('a standby in a small container applies a commit that only the machine of the leader admits', async () => {
  const { instances, inline, client } = await deploy('listed', 0)
  const { committedMemoryBytesMax } = DEFAULT_NODE_LIMITS
  const [small] = await instances.add(1, {
    limits: { memoryBytesMax: 32 << 20, committedMemoryBytesMax },
  })
  await instances.whenReady()
  await inline.run(client.execute('insert into t values (zeroblob(40e6))'))
  const readFrom = instances.nodeOf(small!)!.info.nodeId
  expect(await inline.run(client.query('select length(v) as n from t', [], { readFrom }))).toEqual([
    { n: 40e6 },
  ])
})

test('a listed node that comes back empty, and sees no member, is invited by an unlisted one', async () => {
  const { instances, inline, first, added, close } = await deploy('listed', 3)
  const { clusterId } = instances.nodeOf(added[0]!)!.info
  await close(...first)
  const [returned] = await instances.add(['db-0'])
  await inline.until(() => instances.isReady(returned!), 'the new node')
  expect(instances.nodeOf(returned!)!.info.clusterId).toBe(clusterId)
})

// This test needs about 100 s of CPU time, which exceeds the default timeout on a busy machine. The
// run detects a stuck cluster itself, in virtual time.
const NIGHTLY = { tags: ['nightly'], timeout: 1_800_000 }

test('200 replacements never meet the limit of members', NIGHTLY, async () => {
  const coverage = new Coverage()
  await new DeploymentRun(SEED, new Trace(undefined), coverage, 200).run()
  expect(coverage.toRecord()).toMatchObject({ surge: 200, 'member expired': 1 })
})

import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { clusterOf } from '@quorumlite/cluster'
import type { Attack } from '@quorumlite/harness/hostile/attack'
import { preloading } from '@quorumlite/harness/node-subprocess'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { fillDatabase } from '@quorumlite/harness/sample-database'
import { Container } from '../cluster/container.ts'
import { MIB, untilCheckpointed } from '../cluster/large-database.ts'
import { peakResidentBytes, resetPeakResidentBytes } from '../cluster/process-usage.ts'
import type { AttackSettings } from '../hostile/attack-process.ts'
import { ATTACKS } from '../hostile/attacks.ts'
import { runBystander } from '../hostile/bystander.ts'
import { measureService } from '../hostile/measure-service.ts'
import { RESOURCE_ATTACKS } from '../hostile/resource-attacks.ts'
import { SERVICE_ATTACKS } from '../hostile/service-attacks.ts'
import { SYNC_ATTACKS } from '../hostile/sync-attacks.ts'
import { runForked } from '../load/load.ts'
import { scaleSize, type Result, type Suite, type SuiteOptions } from '../suite.ts'

const ATTACK_PROCESS = fileURLToPath(new URL('../hostile/attack-process.js', import.meta.url))
const INJECT_TRAPS = fileURLToPath(import.meta.resolve('@quorumlite/harness/inject-traps.cjs'))
const MIXED = 'mixed, 512 MiB'
const CONTAINERS = 'containers of 512 MiB and half a core'
const DATABASE_MIB = 1_024
const MIXED_DATABASE_MIB_MAX = 128
/** Attacks start again after this time, because some of them act only once. */
const ROUND_SECONDS = 60
/** The bystander continues for this time after an attack, whose connections all close at once. */
const AFTERMATH_MS = 1000

export const hostile: Suite = {
  name: 'hostile',
  summary: 'effect of malicious and misbehaving clients on memory usage and on other clients',
  defaults: { seconds: 15, warmUpSeconds: 0 },
  async run(options) {
    const databaseMib = scaleSize(DATABASE_MIB, options)
    const results: Result[] = []
    for (const hasOwnServer of [false, true]) {
      for (const { name, skipsOwnServer } of SERVICE_ATTACKS) {
        const label = `${hasOwnServer ? 'own server' : 'service'}: ${name}`
        if ((hasOwnServer && skipsOwnServer) || !options.selects(label)) continue
        results.push(await measureService(label, name, hasOwnServer, options))
      }
    }
    for (const { name } of SYNC_ATTACKS)
      if (options.selects(`sync: ${name}`))
        results.push(await measureService(`sync: ${name}`, name, true, options))
    const attacks = ATTACKS.filter(({ name }) => options.selects(`alone: ${name}`))
    if (attacks.length > 0) {
      await using cluster = await ProcessCluster.start(3, () =>
        preloading('--require', INJECT_TRAPS),
      )
      await fill(cluster, databaseMib, options)
      for (const attack of attacks) {
        const result = await measure(cluster, attack.name, [attack], options)
        results.push({ ...result, reference: 'bar: 2,000 ms' })
      }
    }
    if (options.selects(MIXED)) {
      await using cluster = await ProcessCluster.start(3, () => ({ args: ['--memory-mib', '512'] }))
      await fill(cluster, Math.min(databaseMib, MIXED_DATABASE_MIB_MAX), options)
      const mixed = ATTACKS.filter(({ isAloneOnly }) => !isAloneOnly)
      const result = await measure(cluster, MIXED, mixed, options)
      results.push({ ...result, reference: 'bar: 1,200 MiB' })
    }
    if (options.selects(CONTAINERS) && !Container.isAvailable())
      options.remark(`${CONTAINERS}: needs root and cgroups`)
    else if (options.selects(CONTAINERS)) {
      const containers = [0, 1, 2].map(() => new Container({ memoryMib: 512, cores: 0.5 }))
      try {
        await using cluster = await ProcessCluster.start(3, (i) => ({
          wrapper: containers[i]!.wrapper,
        }))
        await fill(cluster, databaseMib, options)
        const result = await measure(cluster, CONTAINERS, RESOURCE_ATTACKS, options)
        results.push({ ...result, reference: 'bar: no node ends, no election' })
      } finally {
        for (const container of containers) container.remove()
      }
    }
    return results
  },
}

async function fill(
  cluster: ProcessCluster,
  mib: number,
  { progress }: SuiteOptions,
): Promise<void> {
  await using client = await cluster.connect()
  await client.batch(['CREATE TABLE bystander(v)', 'CREATE TABLE sink(k INTEGER PRIMARY KEY, v)'])
  await fillDatabase(client, mib, progress)
  await untilCheckpointed(client)
}

async function measure(
  cluster: ProcessCluster,
  name: string,
  attacks: readonly Attack[],
  { seconds, progress, remark }: SuiteOptions,
): Promise<Result> {
  progress(name)
  // A new client, which needs a new session after the earlier attacks.
  await using client = await cluster.connect()
  const before = await clusterOf(client).status()
  for (const { ready } of cluster.nodes) resetPeakResidentBytes(ready.pid)
  const bytesBefore = cluster.nodes.map(({ ready }) => peakResidentBytes(ready.pid))
  const stop = new AbortController()
  const [{ gapMs, writes, errors }, outcomes] = await Promise.all([
    runBystander(client, stop.signal),
    runAttacks(cluster, attacks, seconds).finally(() => stop.abort()),
  ])
  remark(
    `${name}: ${[...outcomes].map(([code, count]) => `${count} ${code}`).join(', ') || 'no responses'}`,
  )
  for (const error of new Set(errors)) remark(`${name}: the other client got ${error}`)
  let peakMiB = 0
  let grownMiB = 0
  let nodesEnded = 0
  for (const [i, { ready, running }] of cluster.nodes.entries()) {
    if (running) {
      const peakBytes = peakResidentBytes(ready.pid)
      peakMiB = Math.max(peakMiB, peakBytes / MIB)
      grownMiB = Math.max(grownMiB, (peakBytes - bytesBefore[i]!) / MIB)
    } else {
      nodesEnded++
      await cluster.startNode(i)
    }
  }
  const elections = (await clusterOf(client).status()).term - before.term
  return {
    name,
    extra: { gapMs, writes, errors: errors.length, nodesEnded, elections, peakMiB, grownMiB },
  }
}

/** Returns how many of their requests had each outcome. */
async function runAttacks(
  { addresses, secretFile }: ProcessCluster,
  attacks: readonly Attack[],
  seconds: number,
): Promise<Map<string, number>> {
  const names = attacks.map(({ name }) => name)
  const total = new Map<string, number>()
  const endsAtMs = performance.now() + seconds * 1000
  for (let left = seconds; left > 0; left = (endsAtMs - performance.now()) / 1000) {
    const settings: AttackSettings = {
      addresses,
      secretFile,
      names,
      seconds: Math.min(left, ROUND_SECONDS),
    }
    const outcomes = await runForked<Record<string, number>>(ATTACK_PROCESS, settings)
    for (const [code, count] of Object.entries(outcomes))
      total.set(code, (total.get(code) ?? 0) + count)
  }
  await pause(AFTERMATH_MS)
  return total
}

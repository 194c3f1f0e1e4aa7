import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { medianOf } from '@quorumlite/harness/median'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import {
  anonymousBytes,
  childrenOf,
  mainThreadCpuMs,
  startCpuTimer,
} from '../cluster/process-usage.ts'
import { openNative } from '../peers/native-sqlite.ts'
import { scaleSize, type Result, type Suite, type SuiteOptions } from '../suite.ts'
import { Deployment, type Server } from './run/supervised-service.ts'

const SMALL_MB = 10
const JOURNALS = ['rollback', 'wal'] as const
/** Idle processes are measured for this multiple of `--seconds`. */
const IDLE_SLICES = 10
const UPLOAD_MB = 300
const UPLOAD_BYTES_PER_MS = 5_000
const UPLOAD_CHUNK_BYTES = 100_000

export const runSuite: Suite = {
  name: 'run',
  summary:
    'a better-sqlite3 service under quorumlite run: requests, CPU time, failovers and an upload',
  defaults: { seconds: 1, warmUpSeconds: 5 },
  install: async ({ progress }) => void (await openNative(progress)).close(),
  async run(options) {
    const { selects, progress } = options
    const smallMb = scaleSize(SMALL_MB, options)
    const largeMb = scaleSize(1_000, options)
    const results: Result[] = []
    await using small = await Deployment.supervised(smallMb)
    if (selects('idle CPU')) results.push(await idleCpu(small, options))
    if (selects('CPU per read')) results.push(await cpuPerRead(smallMb, small, options))
    if (selects('requests')) {
      await using alone = await Deployment.alone(smallMb)
      const reference = 'the service alone'
      results.push(await compare('read', '/read', [small, alone], reference, options))
      results.push(...(await compareWrites(smallMb, [small, alone], reference, options)))
    }
    for (const megabytes of [200, 2_000].map((size) => scaleSize(size, options))) {
      if (!selects(`writes with ${megabytes} MB`)) continue
      progress(`importing ${megabytes} MB`)
      await using large = await Deployment.supervised(megabytes)
      results.push(...(await compareWrites(megabytes, [large, small], `${smallMb} MB`, options)))
    }
    if (selects(`failover with ${smallMb} MB`))
      results.push({ ...(await failOver(smallMb, small, options)), reference: 'at most 2 s' })
    if (selects(`failover with ${largeMb} MB`)) {
      progress(`importing ${largeMb} MB`)
      await using large = await Deployment.supervised(largeMb)
      results.push({ ...(await failOver(largeMb, large, options)), reference: 'at most 4 s' })
    }
    if (selects('upload')) results.push(await upload(small, options))
    return results
  },
}

type Pair = readonly [measured: Deployment, reference: Deployment]

async function compareWrites(
  megabytes: number,
  pair: Pair,
  reference: string,
  options: SuiteOptions,
): Promise<Result[]> {
  const results: Result[] = []
  for (const journal of JOURNALS) {
    for (const deployment of pair) await (await deployment.primary()).call(`/${journal}`)
    const name = `write with ${megabytes} MB, ${journal}`
    results.push(await compare(name, '/write', pair, reference, options))
  }
  return results
}

/** One caller sends requests to the primary's gate of each deployment in turn. */
async function compare(
  name: string,
  path: string,
  pair: Pair,
  reference: string,
  { seconds, warmUpSeconds, repeats, progress }: SuiteOptions,
): Promise<Result> {
  progress(name)
  const [measured, other] = [await pair[0].primary(), await pair[1].primary()]
  for (const server of [measured, other]) await callFor(server, path, warmUpSeconds)
  const ours: number[][] = []
  const theirs: number[][] = []
  for (let repeat = 0; repeat < repeats; repeat++) {
    ours.push(await callFor(measured, path, seconds))
    theirs.push(await callFor(other, path, seconds))
  }
  const p50Ms = medianOf(ours.map(medianOf))
  const referenceMs = medianOf(theirs.map(medianOf))
  const extra = { referenceMs, ratio: p50Ms / referenceMs, longestMs: Math.max(...ours.flat()) }
  return { name, p50Ms, extra, reference }
}

async function callFor(server: Server, path: string, seconds: number): Promise<number[]> {
  const durationsMs: number[] = []
  const endMs = performance.now() + seconds * 1_000
  do durationsMs.push(await server.call(path))
  while (performance.now() < endMs)
  return durationsMs
}

/** Compares the CPU time of the primary's main thread with that of a plain proxy. */
async function cpuPerRead(
  megabytes: number,
  supervised: Deployment,
  { seconds, warmUpSeconds, repeats, progress }: SuiteOptions,
): Promise<Result> {
  const name = 'CPU per read'
  progress(name)
  await using proxied = await Deployment.proxied(megabytes)
  const servers = [await supervised.primary(), proxied.servers[0]!]
  for (const server of servers) await callFor(server, '/read', warmUpSeconds)
  const samples = servers.map((): number[] => [])
  for (let repeat = 0; repeat < repeats; repeat++) {
    for (const [i, server] of servers.entries()) {
      const beforeMs = mainThreadCpuMs(server.pid)
      const { length } = await callFor(server, '/read', seconds)
      samples[i]!.push((mainThreadCpuMs(server.pid) - beforeMs) / length)
    }
  }
  return cpuResult(name, samples, 'a plain Node proxy; at most 2.5x')
}

/** Compares the CPU time per second of three idle supervisors with that of three plain nodes. */
async function idleCpu(
  supervised: Deployment,
  { seconds, warmUpSeconds, repeats, progress }: SuiteOptions,
): Promise<Result> {
  const name = 'idle CPU'
  progress(name)
  await using plain = await ProcessCluster.start(3)
  await supervised.primary()
  await pause(IDLE_SLICES * warmUpSeconds * 1_000)
  const groups = [
    supervised.servers.flatMap(({ pid }) => [pid, ...childrenOf(pid)]),
    plain.nodes.map(({ pid }) => pid),
  ]
  const samples = groups.map((): number[] => [])
  for (let repeat = 0; repeat < repeats; repeat++) {
    const timers = groups.map((pids) => startCpuTimer(() => pids))
    await pause(IDLE_SLICES * seconds * 1_000)
    for (const [i, cpuSeconds] of timers.entries())
      samples[i]!.push((1_000 * cpuSeconds()) / (IDLE_SLICES * seconds))
  }
  return cpuResult(name, samples, 'quorumlite start; at most 1.5x')
}

function cpuResult(name: string, samples: readonly number[][], reference: string): Result {
  const [cpuMs = NaN, referenceMs = NaN] = samples.map(medianOf)
  return { name, extra: { cpuMs, referenceMs, ratio: cpuMs / referenceMs }, reference }
}

/** Kills the primary right after some writes, and measures until another machine starts the service. */
async function failOver(
  megabytes: number,
  deployment: Deployment,
  { repeats, progress }: SuiteOptions,
): Promise<Result> {
  const name = `failover with ${megabytes} MB`
  const startedMs: number[] = []
  const answeredMs: number[] = []
  for (let repeat = 0; repeat < repeats; repeat++) {
    progress(`${name}: repeat ${repeat + 1} of ${repeats}`)
    const primary = await deployment.primary()
    await primary.call('/wal')
    await callFor(primary, '/write', 2)
    const killedMs = performance.now()
    await primary.kill()
    const successor = await deployment.firstToLog('starting the program')
    startedMs.push(performance.now() - killedMs)
    await successor.call('/write')
    answeredMs.push(performance.now() - killedMs)
    primary.restart()
    await deployment.untilCurrent()
  }
  const extra = { longestMs: Math.max(...startedMs), withBootMs: medianOf(answeredMs) }
  return { name, p50Ms: medianOf(startedMs), extra }
}

/** The service stores a slow upload and renames it, while another caller writes. */
async function upload(deployment: Deployment, options: SuiteOptions): Promise<Result> {
  const { progress } = options
  const megabytes = scaleSize(UPLOAD_MB, options)
  const name = `writes during an upload of ${megabytes} MB at 5 MB/s`
  const primary = await deployment.primary()
  await primary.call('/wal')
  await callFor(primary, '/write', 2)
  const before = deployment.servers.map(({ pid }) => ({ pid, bytes: anonymousBytes(pid) }))
  async function* chunks(): AsyncIterable<Buffer> {
    const startMs = performance.now()
    for (let sent = 0; sent < megabytes * 1e6; sent += UPLOAD_CHUNK_BYTES) {
      if (sent % 50e6 === 0) progress(`upload: ${sent / 1e6} MB`)
      await pause(Math.max(0, startMs + sent / UPLOAD_BYTES_PER_MS - performance.now()))
      yield randomBytes(UPLOAD_CHUNK_BYTES)
    }
  }
  const uploaded = primary.call('/upload', chunks())
  const durationsMs: number[] = []
  let growthBytes = 0
  while ((await Promise.race([uploaded, pause(20)])) === undefined) {
    durationsMs.push(await primary.call('/write'))
    for (const { pid, bytes } of before)
      growthBytes = Math.max(growthBytes, anonymousBytes(pid) - bytes)
  }
  const extra = {
    longestMs: Math.max(...durationsMs),
    growthMiB: growthBytes / 2 ** 20,
    uploadSeconds: (await uploaded) / 1_000,
  }
  return { name, p50Ms: medianOf(durationsMs), extra, reference: 'at most 1 s, and 150 MiB' }
}

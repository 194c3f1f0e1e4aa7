import { backup } from '@quorumlite/archive'
import { Minio, versionOf } from '@quorumlite/harness/minio'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import {
  momentsOf,
  readSegment,
} from '../../../packages/extensions/archive/dist/objects/segment.js'
import { openStore } from '../../../packages/extensions/archive/dist/open-store.js'
import { StoreProxy } from '../cluster/store-proxy.ts'
import { Latencies } from '../load/latencies.ts'
import { runLoad } from '../load/load.ts'
import { CREATE_TABLE } from '../load/rows.ts'
import { repeated, type Result, type Suite, type SuiteOptions } from '../suite.ts'

const NAME = 'backup lag'
const LOAD = { callers: 64, connections: 1 }
const PREFIX = 'archive'

export const archive: Suite = {
  name: 'archive',
  summary: 'time from a commit until continuous backup has stored it in MinIO, under load',
  run: (options) => repeated(options, NAME, () => measure(options)),
}

async function measure({ seconds, warmUpSeconds, addVersion }: SuiteOptions): Promise<Result> {
  const version = versionOf('minio')
  if (!version) throw new Error('minio is not in PATH: install minio-server from conda-forge')
  addVersion('minio', version)
  await using minio = await Minio.start()
  // The nodes and openStore() read the credentials from the environment.
  Object.assign(process.env, minio.environment)
  await using proxy = await StoreProxy.start(minio.address)
  const url = minio.url(PREFIX, proxy.address)
  await using cluster = await ProcessCluster.start(3, () => ({ args: ['--archive', url] }))
  await using client = await cluster.connect()
  await client.execute(CREATE_TABLE)
  await backup(client, url)

  let beganMs = 0
  const { addresses, secretFile } = cluster
  const { opsPerSecond, p50Ms, p99Ms } = await runLoad(
    { ...LOAD, addresses, secretFile, seconds, warmUpSeconds, firstKey: 0 },
    { onBegan: () => (beganMs = Date.now()) },
  )
  const endedMs = Date.now()
  // Once this commit has been uploaded, all commits of the load have been.
  await client.execute('INSERT INTO kv(v) VALUES (0)')
  const extra = await measureLag(minio, proxy, beganMs, endedMs)
  return { name: NAME, ...LOAD, opsPerSecond, p50Ms, p99Ms, extra }
}

/** Measures from the time of each commit until the store confirmed the upload of its segment. */
async function measureLag(
  minio: Minio,
  proxy: StoreProxy,
  beganMs: number,
  endedMs: number,
): Promise<Record<string, number>> {
  const store = openStore(minio.url(PREFIX), {}, new AbortController().signal)
  const lags = new Latencies()
  let gaps = 0
  let lastCommitMs = 0
  for (let i = 0; lastCommitMs < endedMs; i++) {
    const { path, timeMs, isStored } = await proxy.upload(i)
    if (!isStored || !path.endsWith('.seg')) continue
    const segment = await readSegment(store, path.slice(`/bucket/${PREFIX}/`.length))
    if (segment.isGap && segment.after.index > 0) gaps++
    if (segment.sections.length === 0) continue
    for (const moment of momentsOf(segment)) {
      lastCommitMs = moment.timeMs
      if (lastCommitMs >= beganMs) lags.add(timeMs - lastCommitMs)
    }
  }
  const { operations, p99Ms, maxMs } = lags.summary()
  return { lagP99Ms: p99Ms, lagMaxMs: maxMs, commits: operations, gaps }
}

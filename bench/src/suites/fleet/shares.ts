// The same work on one, two and three clusters: what the busiest node gets of it, and what the home
// gets of the work of the others.

import { setTimeout as pause } from 'node:timers/promises'
import type { Database } from '@quorumlite/client'
import { openLibp2pTransport, type Transport } from '@quorumlite/transport'
import { decodeClientRequest } from '@quorumlite/wire'
import type { Fleet } from 'quorumlite/fleet'
import { ProcessFleet } from '../../cluster/process-fleet.ts'
import { cpuSeconds } from '../../cluster/process-usage.ts'
import type { Result, SuiteOptions } from '../../suite.ts'
import { metricOf } from '../leases/metric-of.ts'
import { againstBar } from './against-bar.ts'

const DATABASES = 120
const CALLERS = 8
/** The work has this many inserts for each second of `--seconds`. */
const INSERTS_PER_SECOND = 1_200
/** With the default of `--seconds`, the home is watched for longer than any period of a client. */
const HOME_SECONDS_RATIO = 3.5
const HOME_REST_MS = 20
const INSERT = 'INSERT INTO kv(v) VALUES(randomblob(100))'

/** What one node has had to do or to keep. */
type Share = Record<'entries' | 'logKib' | 'databases' | 'databaseKib' | 'cpuMs', number>

export async function measureShares(options: SuiteOptions): Promise<Result[]> {
  if (!options.selects('shares: one, two and three clusters, and requests to the home')) return []
  const results: Result[] = []
  let whole: Share | undefined
  for (const clusters of [1, 2, 3]) {
    options.progress(`shares: ${clusters} of 3 clusters`)
    await using transport = await openLibp2pTransport()
    await using processes = await ProcessFleet.create()
    await processes.grow(clusters)
    const sent = new RequestCounter(transport)
    const fleet = await processes.connect({ transport })
    const tenants = await createTenants(fleet)
    const share = await measureBusiestNode(processes, fleet, tenants, options.seconds)
    whole ??= share
    const counts = ['entries', 'logKib', 'databases', 'databaseKib'] as const
    const ratios = counts.map((key) => (share[key] * clusters) / whole![key])
    const [ratio = 1] = ratios.toSorted((a, b) => Math.abs(b - 1) - Math.abs(a - 1))
    const reference = `the count furthest from 1/${clusters} of one cluster's`
    results.push({
      name: `shares: busiest node of ${processes.nodes.length}`,
      extra: { ...share, ...(clusters > 1 && { ratio }) },
      ...(clusters > 1 && { reference: againstBar(reference, ratio, { min: 0.8, max: 1.2 }) }),
    })
    if (clusters === 3) results.push(await watchHome(processes, fleet, sent, options))
  }
  return results
}

/** The fleet chooses the cluster of each. */
async function createTenants(fleet: Fleet): Promise<Database[]> {
  const tenants = Array.from({ length: DATABASES }, (_, i) => fleet.database(`tenant-${i}`))
  for (const tenant of tenants) {
    await fleet.createDatabase(tenant.name)
    await tenant.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
  }
  return tenants
}

/** Spreads the inserts evenly over the tenants. Each figure is the highest of all nodes. */
async function measureBusiestNode(
  processes: ProcessFleet,
  fleet: Fleet,
  tenants: readonly Database[],
  seconds: number,
): Promise<Share> {
  const before = await readTotals(processes, fleet)
  const inserts = Math.ceil((seconds * INSERTS_PER_SECOND) / DATABASES) * DATABASES
  let next = 0
  const call = async (): Promise<void> => {
    while (next < inserts) await tenants[next++ % DATABASES]!.execute(INSERT)
  }
  await Promise.all(Array.from({ length: CALLERS }, call))
  const after = await readTotals(processes, fleet)
  const highest = (key: keyof Share): number => Math.max(...after.map((it) => it[key]))
  const growth = (key: keyof Share): number =>
    Math.max(...after.map((it, i) => it[key] - before[i]![key]))
  return {
    entries: growth('entries'),
    logKib: growth('logKib'),
    databases: highest('databases'),
    databaseKib: highest('databaseKib'),
    cpuMs: growth('cpuMs'),
  }
}

/** Returns the figures of each node since its start, as the node itself reports them. */
async function readTotals(processes: ProcessFleet, fleet: Fleet): Promise<Share[]> {
  const totals: Share[] = []
  for (const cluster of processes.clusterNames) {
    const client = await fleet.cluster(cluster)
    const tenant = (await fleet.databases()).find((it) => it.cluster === cluster)
    for (const i of processes.indexesOf(cluster)) {
      const { nodeId, pid } = processes.nodes[i]!.ready
      // A linearizable read waits until the node has applied all entries.
      await client.database(tenant!.name).query('SELECT 1', [], { readFrom: nodeId })
      const [status, { metrics }] = [await client.status(nodeId), await client.metrics(nodeId)]
      totals.push({
        entries: status.lastIndex,
        logKib: metricOf(metrics, 'log_written_bytes_total') / 1024,
        databases: status.databases.length,
        databaseKib: metricOf(metrics, 'database_bytes') / 1024,
        cpuMs: cpuSeconds(pid) * 1000,
      })
    }
  }
  return totals
}

/** Writes and reads the tenants of the other clusters, and counts what the client sends the home. */
async function watchHome(
  processes: ProcessFleet,
  fleet: Fleet,
  sent: RequestCounter,
  { seconds, remark }: SuiteOptions,
): Promise<Result> {
  const elsewhere = (await fleet.databases()).filter(
    ({ name, cluster }) => cluster !== 'c1' && name.startsWith('tenant-'),
  )
  const homePeers = processes.indexesOf('c1').map((i) => processes.nodes[i]!.ready.peerId)
  const watchedSeconds = seconds * HOME_SECONDS_RATIO
  const endMs = performance.now() + watchedSeconds * 1000
  let calls = 0
  const kinds = await sent.kindsDuring(homePeers, async () => {
    for (; performance.now() < endMs; await pause(HOME_REST_MS)) {
      for (const { name } of elsewhere) {
        await fleet.database(name).execute(INSERT)
        await fleet.database(name).query('SELECT max(k) FROM kv')
        calls += 2
      }
    }
  })
  const periodic = kinds.filter((kind) => kind === 'status' || kind === 'keepSessions')
  const homeRequests = kinds.length - periodic.length
  remark(
    `home: in ${watchedSeconds} s the client sent the home only this: ${kinds.join(', ') || 'nothing'}. ` +
      'Any client asks for the status and keeps its sessions on timers, so those two kinds are counted apart. ' +
      "Not counted: the agent of each other cluster reads the home's configuration twice every 5 s.",
  )
  return {
    name: 'home: calls to other clusters on cached routes',
    extra: { calls, homeRequests, periodic: periodic.length },
    reference: `no request: ${homeRequests === 0 ? 'met' : 'MISSED'}`,
  }
}

/** Sees every request that a client sends through a transport. Nodes count only some kinds. */
class RequestCounter {
  #onFrame: ((peer: string, frame: Uint8Array) => void) | undefined

  constructor(transport: Transport) {
    const open = transport.open.bind(transport)
    transport.open = async (...target) => {
      const channel = await open(...target)
      const send = channel.send.bind(channel)
      channel.send = (frame, afterwards) => {
        this.#onFrame?.(channel.remotePeer, frame)
        return send(frame, afterwards)
      }
      return channel
    }
  }

  /** Returns the kind of each request to these peers. The client must be connected to them. */
  async kindsDuring(peers: readonly string[], work: () => Promise<void>): Promise<string[]> {
    const kinds: string[] = []
    this.#onFrame = (peer, frame) => {
      if (peers.includes(peer)) kinds.push(decodeClientRequest(frame).body.kind)
    }
    await work()
    this.#onFrame = undefined
    return kinds
  }
}

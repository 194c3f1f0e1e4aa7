import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { open, type OpenOptions } from 'quorumlite'

export interface EmbeddedFollower extends AsyncDisposable {
  readonly cluster: ProcessCluster
  /** The node in this process. */
  readonly service: Awaited<ReturnType<typeof open>>
  /** The two node processes. The first one leads. */
  readonly others: readonly Awaited<ReturnType<ProcessCluster['startNode']>>[]
}

/** Starts a cluster of three nodes, of which this process embeds a follower. */
export async function startEmbeddedFollower(
  options: Pick<OpenOptions, 'http' | 'readLeases'>,
): Promise<EmbeddedFollower> {
  const cluster = await ProcessCluster.prepare(3)
  const { peers, secretFile } = cluster
  const place = { dataDir: cluster.directoryOf(2), listen: peers.slice(2), peers }
  const [service, ...others] = await Promise.all([
    open({ ...place, secret: { file: secretFile }, ...options }),
    cluster.startNode(0),
    cluster.startNode(1),
  ])
  await service.db.query('SELECT 1')
  await service.cluster.transferLeadership(others[0].ready.nodeId)
  const close = async (): Promise<void> => {
    await using _cluster = cluster
    await service.close()
  }
  return { cluster, service, others, [Symbol.asyncDispose]: close }
}

import { fileURLToPath } from 'node:url'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import type {
  ServiceFigures,
  ServiceQuestion,
  ServiceReady,
  ServiceSettings,
} from './service-process.ts'
import type { Tokens } from './service-target.ts'

const SERVICE_PROCESS = fileURLToPath(new URL('service-process.js', import.meta.url))
const MIB = 1 << 20

/**
 * A cluster whose leader is embedded in a service with a gateway. Honest clients use the database
 * `main`, and attackers the databases `tenant` and `small`, which is limited to 1 MiB.
 */
export class Service implements AsyncDisposable {
  readonly cluster: ProcessCluster
  readonly ready: ServiceReady
  /** With the cluster secret. */
  readonly client: Client
  readonly #child: Subprocess

  static async start(size: number, hasOwnServer: boolean): Promise<Service> {
    const cluster = await ProcessCluster.prepare(size)
    const { peers, secretFile } = cluster
    const last = size - 1
    const settings: ServiceSettings = {
      dataDir: cluster.directoryOf(last),
      listen: peers.slice(last),
      peers,
      secretFile,
      hasOwnServer,
    }
    const child = Subprocess.fork(['--expose-gc', SERVICE_PROCESS, JSON.stringify(settings)])
    const others = peers.slice(0, last).map((_, i) => cluster.startNode(i))
    const [ready] = await Promise.all([child.nextMessage<ServiceReady>(), ...others])
    const client = await cluster.connect({ addresses: ready.addresses })
    if ((await client.waitForLeader()) !== ready.nodeId)
      await clusterOf(client).transferLeadership(ready.nodeId)
    await client.execute('CREATE TABLE bystander(v)')
    for (const name of ['tenant', 'small']) await client.createDatabase(name)
    await client.database('tenant').execute('CREATE TABLE t(v)')
    await client.setSizeLimit(MIB, { database: 'small' })
    return new Service(cluster, ready, client, child)
  }

  private constructor(
    cluster: ProcessCluster,
    ready: ServiceReady,
    client: Client,
    child: Subprocess,
  ) {
    this.cluster = cluster
    this.ready = ready
    this.client = client
    this.#child = child
  }

  get pid(): number {
    return this.#child.pid
  }

  /** Each of another principal. */
  async createTokens(): Promise<Tokens & { readonly honest: string }> {
    const { access } = clusterOf(this.client)
    const create = async (...grant: Parameters<typeof access.grant>): Promise<string> => {
      await access.grant(...grant)
      return (await access.createToken(grant[0])).token
    }
    const tokens = {
      honest: await create('honest', 'write', 'main'),
      roleless: await create('roleless', 'read', 'tenant'),
      read: await create('reader', 'read', 'tenant'),
      write: await create('writer', 'write', 'tenant'),
      small: await create('small', 'write', 'small'),
      admin: await create('owner', 'admin', 'tenant'),
      root: await create('root', 'admin', '*'),
    }
    await access.revokeGrant('roleless', 'tenant')
    return tokens
  }

  ask(question: ServiceQuestion): Promise<ServiceFigures> {
    return this.#child.ask(question)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close()
    await this.#child.kill()
    await this.cluster[Symbol.asyncDispose]()
  }
}

import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { createSecretFile } from '@quorumlite/transport'
import type { AccessRole } from '@quorumlite/wire'
import { freeAddresses, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import type { Fleet, FleetOptions } from 'quorumlite/fleet'
import { expect } from 'vitest'

/** A fleet of real clusters of one node, each with a gateway. Unless told otherwise, all run in this thread. */
export class ServedFleet implements AsyncDisposable {
  /** The nodes by the names of their clusters. */
  readonly nodes: Map<string, Quorumlite> = new Map()
  readonly directory: string
  readonly secretFile: string
  readonly #addresses: readonly string[]
  #principals = 0

  static async prepare(): Promise<ServedFleet> {
    const directory = makeDirectory('fleet')
    const world = new ServedFleet(directory, await freeAddresses(4))
    await createSecretFile(world.secretFile)
    return world
  }

  static async start(clusters: number): Promise<ServedFleet> {
    const world = await ServedFleet.prepare()
    for (let number = 1; number <= clusters; number++) await world.open(`c${number}`)
    await world.untilServing(clusters)
    return world
  }

  private constructor(directory: string, addresses: readonly string[]) {
    this.directory = directory
    this.secretFile = join(directory, 'secret')
    this.#addresses = addresses
  }

  /** The client of the home's process, which has the secret. */
  get fleet(): Fleet {
    return this.nodes.get('c1')!.fleet!
  }

  addressOf(cluster: string): string {
    return this.#addresses[Number(cluster.slice(1)) - 1]!
  }

  urlOf(cluster: string): string {
    return this.nodes.get(cluster)!.http!.url
  }

  /** Starts the node of `c1` to `c4`. With `fleet: false`, it lacks that option. */
  async open(
    cluster: string,
    { fleet = true, ...more }: Partial<Omit<OpenOptions, 'fleet'>> & { fleet?: boolean } = {},
  ): Promise<Quorumlite> {
    const layout: FleetOptions = cluster === 'c1' ? {} : { home: [this.addressOf('c1')], cluster }
    const ql = await open({
      dataDir: join(this.directory, cluster),
      name: `${cluster}-node`,
      bootstrap: true,
      listen: [this.addressOf(cluster)],
      secret: { file: this.secretFile },
      threads: 'inline',
      http: { listen: '127.0.0.1:0' },
      ...(fleet && { fleet: layout }),
      ...more,
    })
    this.nodes.set(cluster, ql)
    return ql
  }

  async untilServing(clusters: number): Promise<void> {
    const serving = async (): Promise<number> =>
      (await this.fleet.overview()).clusters.filter(({ state }) => state === 'serving').length
    await untilSucceeds(async () => expect(await serving()).toBe(clusters))
  }

  /** Creates a database in a cluster, without pinning it there. */
  async create(name: string, cluster: string, sql = 'create table t (v)'): Promise<void> {
    await this.fleet.createDatabase(name, { cluster })
    await this.fleet.move(name, cluster, { pin: false })
    await this.fleet.database(name).execute(sql)
  }

  /** A token of a new principal. */
  async tokenFor(role: AccessRole, database: string): Promise<string> {
    const { access } = this.nodes.get('c1')!.cluster
    const principal = `principal-${++this.#principals}`
    await access.grant(principal, role, database)
    return (await access.createToken(principal)).token
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.nodes.values()].map((ql) => ql.close({ drainMs: 0 })))
    removeDirectory(this.directory)
  }
}

// Three services, each of which embeds a node. All that the conditions leave out has its default.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { clusterOf } from '@quorumlite/cluster'
import { NODE_FLAGS, preloading } from '@quorumlite/harness/node-subprocess'
import type { Metrics } from '@quorumlite/wire'
import { freeAddresses, type Client, type ClientOptions, generateSecret } from 'quorumlite'
import { importProduct } from '../../cluster/base-build.ts'
import { Container } from '../../cluster/container.ts'
import { importManyTables } from '../../cluster/many-tables.ts'
import type { Conditions } from '../circumstances.ts'
import { CALL_TIMEOUT_MS, Service, type Target } from '../service.ts'
import type { Owner } from './owner.ts'
import { timeWhileFrozen, type Embedding, type Servers } from './servers.ts'

const SLOW_READS = fileURLToPath(new URL('../slow-reads.js', import.meta.url))
const UNUSED_COLUMNS = `id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,
  owner INTEGER, created TEXT, updated TEXT, state TEXT DEFAULT 'new'`

interface Settings extends Conditions {
  /** The size of the data of each load, which `dataPerMemory` refers to. */
  readonly dataBytes?: number | undefined
  readonly readLeases?: boolean
}

interface Machine {
  readonly address: string
  readonly dataDir: string
  readonly container: Container | undefined
}

interface RunningNode {
  readonly nodeId: number
  readonly machine: Machine
  /** The process that owns the directory. */
  readonly service: Service
  readonly guests: readonly Service[]
}

/** Nodes and clients are those of the build in `checkout`. */
export async function startQuorumlite(
  checkout: string,
  owner: Owner,
  settings: Settings = {},
): Promise<Servers> {
  const directory = owner.makeDirectory('cluster')
  const machines = (await freeAddresses(3)).map((address, i) => ({
    address,
    dataDir: join(directory, `node-${i}`),
    container: settings.cores === undefined ? undefined : createContainer(owner),
  }))
  const servers = new QuorumliteServers(checkout, owner, machines, settings)
  await servers.startNodes()
  await servers.createTables()
  return servers
}

class QuorumliteServers implements Servers {
  readonly isJavaScript = true
  readonly #checkout: string
  readonly #owner: Owner
  readonly #machines: readonly Machine[]
  readonly #settings: Settings
  readonly #access: { readonly addresses: string[]; readonly secret: string }
  #nodes: readonly RunningNode[] = []
  #pairedGuests: readonly Service[] = []

  constructor(checkout: string, owner: Owner, machines: readonly Machine[], settings: Settings) {
    this.#checkout = checkout
    this.#owner = owner
    this.#machines = machines
    this.#settings = settings
    this.#access = { addresses: machines.map(({ address }) => address), secret: generateSecret() }
  }

  async startNodes(): Promise<void> {
    const { processes = 1 } = this.#settings
    const startNode = async (machine: Machine): Promise<RunningNode> => {
      const service = this.#fork(machine)
      const guests = Array.from({ length: processes - 1 }, () => this.#fork(machine))
      const nodeId = await this.#embed(service, machine)
      await Promise.all(guests.map((guest) => this.#embed(guest, machine)))
      return { nodeId, machine, service, guests }
    }
    this.#nodes = await Promise.all(this.#machines.map(startNode))
  }

  async createTables(): Promise<void> {
    await using client = await this.#connect()
    const { tables } = this.#settings
    if (tables !== undefined) await importManyTables(client, 'main', tables, UNUSED_COLUMNS)
    await client.execute('CREATE TABLE freeze(v)')
  }

  pids(): number[] {
    return this.#services.map(({ pid }) => pid)
  }

  async target(credential?: 'write token'): Promise<Target> {
    const remote = { kind: 'remote', checkout: this.#checkout } as const
    if (!credential) return { ...remote, options: this.#access }
    await using client = await this.#connect()
    const { access } = clusterOf(client)
    await access.grant('bench', 'write', 'main')
    const { token } = await access.createToken('bench')
    return { ...remote, options: { addresses: this.#access.addresses, token } }
  }

  readonly metrics = (): Promise<Metrics[]> =>
    Promise.all(this.#nodes.map(({ service }) => service.call('metrics', undefined)))

  async processesOf(role: Embedding, options: ClientOptions): Promise<Service[] | undefined> {
    if (role === 'all') return this.#services
    if (role === 'pairs') {
      await Promise.all(this.#pairedGuests.map((guest) => guest.stop()))
      this.#pairedGuests = await Promise.all(
        this.#machines.map(async (machine) => {
          const guest = this.#fork(machine)
          await this.#embed(guest, machine, options)
          return guest
        }),
      )
      return [...this.#services, ...this.#pairedGuests]
    }
    await using client = await this.#connect()
    const { service, machine } = await this.#find(role === 'leader' ? role : 'follower', client)
    if (role !== 'guest') return [service]
    const guest = this.#fork(machine)
    // Release 0.4 cannot share a directory, so its second process has to connect.
    return await this.#embed(guest, machine).then(
      () => [guest],
      (error: Error) => (error.message.includes('is in use') ? undefined : Promise.reject(error)),
    )
  }

  async freezeLeader(): Promise<number> {
    await using client = await this.#connect()
    const { service } = await this.#find('leader', client)
    return await timeWhileFrozen(service.pid, () => write(client))
  }

  async restart(): Promise<void> {
    await Promise.all(this.#services.map((service) => service.stop()))
    await this.startNodes()
    await using client = await this.#connect()
    await write(client)
  }

  async slowDown(): Promise<AsyncDisposable> {
    const { cores, readMs } = this.#settings
    if (readMs !== undefined) await this.#delayReads(readMs)
    for (const { container } of this.#machines) container?.limitCores(cores)
    return {
      [Symbol.asyncDispose]: async () => {
        for (const { container } of this.#machines) container?.limitCores(undefined)
        if (readMs !== undefined && (await this.#delayReads(0)) === 0)
          throw new Error('no read has reached the slow disk')
      },
    }
  }

  get #services(): Service[] {
    return this.#nodes.flatMap(({ service, guests }) => [service, ...guests])
  }

  async #delayReads(readMs: number): Promise<number> {
    const counts = await Promise.all(this.#services.map((each) => each.call('delayReads', readMs)))
    return counts.reduce((sum, count) => sum + count)
  }

  #fork({ container }: Machine): Service {
    const { execArgv = [], wrapper = [] } =
      this.#settings.readMs === undefined ? {} : preloading('--import', SLOW_READS)
    return this.#owner.use(
      new Service([...NODE_FLAGS, ...execArgv], [...(container?.wrapper ?? []), ...wrapper]),
    )
  }

  #embed(
    service: Service,
    { address, dataDir }: Machine,
    client: ClientOptions = {},
  ): Promise<number> {
    const { addresses: peers, secret } = this.#access
    const { dataBytes, dataPerMemory } = this.#settings
    const limits =
      dataBytes && dataPerMemory ? { pageMemoryBytes: Math.floor(dataBytes / dataPerMemory) } : {}
    const { readLeases } = this.#settings
    const leases = readLeases !== undefined && { readLeases }
    const options = { dataDir, peers, secret, listen: [address], limits, client, ...leases }
    return service.call('embed', { checkout: this.#checkout, options })
  }

  async #connect(): Promise<Client> {
    const { connect } = await importProduct(this.#checkout)
    return connect({ ...this.#access, timeoutMs: CALL_TIMEOUT_MS })
  }

  async #find(role: 'leader' | 'follower', client: Client): Promise<RunningNode> {
    // After a write, the client knows the current leader.
    await write(client)
    const isLeader = ({ nodeId }: RunningNode): boolean => nodeId === client.leaderId
    const found = this.#nodes.find((node) => isLeader(node) === (role === 'leader'))
    if (!found) throw new Error(`the cluster has no ${role}`)
    return found
  }
}

function write(client: Client): Promise<unknown> {
  return client.execute('INSERT INTO freeze VALUES(1)')
}

function createContainer(owner: Owner): Container {
  if (!Container.isAvailable()) throw new Error('throttling a process needs root and cgroups')
  const container = new Container({})
  owner.use({ [Symbol.asyncDispose]: async () => container.remove() })
  return container
}

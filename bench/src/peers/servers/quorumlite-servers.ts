// Three services, each of which embeds a node with default settings.

import { join } from 'node:path'
import { freeAddresses, type Client, generateSecret } from 'quorumlite'
import { importProduct } from '../../cluster/base-build.ts'
import { NODE_FLAGS } from '../../load/load.ts'
import { CALL_TIMEOUT_MS, Service } from '../service.ts'
import type { Owner } from './owner.ts'
import { timeWhileFrozen, type Servers } from './servers.ts'

/** Nodes and clients are those of the build in `checkout`. */
export async function startQuorumlite(checkout: string, owner: Owner): Promise<Servers> {
  const { connect } = await importProduct(checkout)
  const directory = owner.makeDirectory('cluster')
  const peers = await freeAddresses(3)
  const secret = generateSecret()
  const services = peers.map(() => owner.use(new Service(NODE_FLAGS)))
  const embed = (service: Service, i: number): Promise<number> => {
    const options = { dataDir: join(directory, `node-${i}`), peers, secret, listen: [peers[i]!] }
    return service.call('embed', { checkout, options })
  }
  const nodeIds = await Promise.all(services.map(embed))

  const options = { addresses: peers, secret }
  const withClient = async <T>(work: (client: Client) => Promise<T>): Promise<T> => {
    await using client = await connect({ ...options, timeoutMs: CALL_TIMEOUT_MS })
    return await work(client)
  }
  const write = (client: Client): Promise<unknown> => client.execute('INSERT INTO freeze VALUES(1)')
  /** After a write, the client knows the current leader. */
  const leaderOf = async (client: Client): Promise<Service> => {
    await write(client)
    return services[nodeIds.indexOf(client.leaderId!)]!
  }
  await withClient((client) => client.execute('CREATE TABLE freeze(v)'))

  return {
    isJavaScript: true,
    pids: () => services.map(({ pid }) => pid),
    target: async () => ({ kind: 'remote', checkout, options }),
    async processesOf(role) {
      if (role === 'all') return services
      const leader = await withClient(leaderOf)
      const follower = services.findIndex((service) => service !== leader)
      if (role !== 'guest') return [role === 'leader' ? leader : services[follower]!]
      const guest = owner.use(new Service(NODE_FLAGS))
      // Release 0.4 cannot share a directory, so its second process has to connect.
      return embed(guest, follower).then(
        () => [guest],
        (error: Error) => (error.message.includes('is in use') ? undefined : Promise.reject(error)),
      )
    },
    freezeLeader: () =>
      withClient(async (client) =>
        timeWhileFrozen((await leaderOf(client)).pid, () => write(client)),
      ),
  }
}

import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { DialError, openLibp2pTransport, type Dialer } from '@quorumlite/transport'
import { expect, test } from 'vitest'

test('a client that reaches one follower only writes and reads more than the buffers of a relay hold', async () => {
  await using network = await openLibp2pTransport()
  await using cluster = await ProcessCluster.start(2)
  const leader = await cluster.leader(await cluster.connect())
  const { peerId, addresses } = cluster.nodes[1 - leader]!.ready
  const transport: Dialer = {
    peerId: network.peerId,
    close: () => network.close(),
    open: (address, protocol, options) =>
      address.endsWith(peerId)
        ? network.open(address, protocol, options)
        : Promise.reject(new DialError('UNREACHABLE', address, protocol)),
  }
  const client = await cluster.connect({ addresses, transport })
  const value = Buffer.alloc(6 << 20, 'relayed')
  await client.execute('create table t (a)')
  await client.execute('insert into t values (?)', [value])
  const [row] = await client.query('select a from t', [], { readFrom: 'leader' })
  expect(value.equals(row!['a'] as Uint8Array)).toBe(true)
})

import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { resolveNodeOptions, type NodeOptions } from '@quorumlite/node'
import { formatAddress } from '@quorumlite/transport'
import { freeAddresses, open, type OpenOptions, generateSecret } from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForSuite } from '../../support/directories.ts'

const directory = directoryForSuite('open')
const secret = generateSecret()

/** Opens a node until it reports this reason for its wait, and aborts it. */
async function expectWait(options: OpenOptions, reason: string): Promise<void> {
  const waiting = new AbortController()
  const onWaiting = (reported: string): void => {
    if (reported.includes(reason)) waiting.abort()
  }
  await expect(open({ ...options, signal: waiting.signal, onWaiting })).rejects.toMatchObject({
    code: 'ABORTED',
  })
}

test('a port once chosen is kept, unless another process has taken it', async () => {
  const start = async (): Promise<number> => {
    await using ql = await open({
      dataDir: join(directory, 'port'),
      bootstrap: true,
      threads: 'inline',
    })
    const [, port] = /^127\.0\.0\.1:(\d+)$/.exec(ql.node.addresses[0]!)!
    return Number(port)
  }
  const port = await start()
  expect(await start()).toBe(port)
  const other = createServer().listen(port, '127.0.0.1')
  await once(other, 'listening')
  expect(await start().finally(() => other.close())).not.toBe(port)
})

test('nodes on all interfaces are known by their entries, and open waits for the others', async () => {
  const peers = (await freeAddresses(3)).map((each) => each.replace('127.0.0.1', 'localhost'))
  const all = peers.map((entry, i): OpenOptions => {
    const listen = [entry.replace('localhost', i === 0 ? '' : '0.0.0.0')]
    return { dataDir: join(directory, `${i}`), peers, secret, listen, threads: 'inline' }
  })
  await expectWait(all[0]!, 'not all peers are reachable')
  const nodes = await Promise.all(all.map(open))
  try {
    const members = await nodes[0]!.cluster.nodes({ timeoutMs: 60_000 })
    expect(
      members.filter(({ voter }) => voter).flatMap(({ addresses }) => addresses.map(formatAddress)),
    ).toEqual(peers)
    await expect
      .poll(() => nodes[0]!.health(), { timeout: 60_000 })
      .toMatchObject({ live: true, ready: true })
  } finally {
    await Promise.all(nodes.map((node) => node.close()))
  }
  expect(nodes[0]!.health()).toMatchObject({ live: false, ready: false })
  await expectWait(all[0]!, `no majority without node 2 (${peers[1]})`)
}, 180_000)

test('by default a node listens on all interfaces, at the port of its peers', () => {
  const peers = ['db-0:4100', '10.0.0.1:4100', '[fd00::1]:4100']
  expect(resolveNodeOptions({ dataDir: 'data', peers }, 'host')).toMatchObject({
    peers: ['/dns/db-0/tcp/4100', '/ip4/10.0.0.1/tcp/4100', '/ip6/fd00::1/tcp/4100'],
    listen: ['/ip4/0.0.0.0/tcp/4100', '/ip6/::/tcp/4100'],
    size: 3,
  })
})

test.each<[Partial<NodeOptions>, string]>([
  [{ peers: [':4100'] }, "peers[0] must be host:port or a TCP multiaddr, not ':4100'"],
  [{ peers: ['db-0'] }, "peers[0] must be host:port or a TCP multiaddr, not 'db-0'"],
  [{ peers: ['db-0:70000'] }, 'must be host:port'],
  [{ peers: 'a:1,b:1' as never }, 'must be an array'],
  [{ peers: ['a:1', 'a:1'] }, 'contains a duplicate address'],
  [{ peers: ['a:1', 'b:2'] }, 'listen is required'],
  [{ peers: ['a:1', 'b:1', 'c:1'], size: 2 }, 'size must be an integer from 3'],
  [{ peers: ['a:1'], bootstrap: true }, 'cannot be combined'],
  [{ peers: ['a:1'], advertise: ['0.0.0.0:1'] }, 'addresses that other nodes can connect to'],
])('the options %j are refused', async (options, message) => {
  await expect(
    open({ dataDir: join(directory, 'refused'), secret, ...options }),
  ).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) })
})

import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { connect, freeAddresses, generateSecret, open } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

/** Long enough that a peer finishes its writes before the response to the first one arrives. */
const ONE_WAY_MS = 150

/** Starts a proxy that tracks the longest chain of messages in which each follows the previous one. */
async function startCountingProxy(port: number) {
  const counted = { address: '', roundTrips: 0 }
  const server = createServer((client) => {
    const node = createConnection(port, '127.0.0.1')
    // The TCP handshake has taken two one-way trips.
    const trips = new Map([[client, 2]])
    const forward = (from: Socket, to: Socket): void => {
      from.setNoDelay().on('error', () => undefined)
      from.on('close', () => to.destroy())
      from.on('data', (bytes) => {
        const count = trips.get(from)! + 1
        setTimeout(() => {
          trips.set(to, count)
          counted.roundTrips = trips.get(client)! / 2
          to.write(bytes)
        }, ONE_WAY_MS)
      })
    }
    forward(client, node)
    forward(node, client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  counted.address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return counted
}

test.each([
  ['query', 6, 'select 1'],
  ['execute', 7, 'create table t (a)'],
] as const)("a new client's first %s() takes %d round trips", async (method, expected, sql) => {
  const secret = generateSecret()
  const listen = await freeAddresses(1)
  await using _node = await open({ dataDir: directoryForTest(), bootstrap: true, secret, listen })
  const proxy = await startCountingProxy(Number(listen[0]!.split(':')[1]))
  await using db = await connect({ addresses: [proxy.address], secret })
  await (method === 'query' ? db.query(sql) : db.execute(sql))
  expect(proxy.roundTrips).toBe(expected)
})

import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../bench/src/peers/clients/etcd-client.ts'

// A fake server replaces etcd, which is not installed on test machines.

/** Answers each request with this gRPC status and message. Notes the paths and bodies. */
async function etcd(status: string, hex = ''): Promise<{ origin: string; requests: string[] }> {
  const requests: string[] = []
  const server = createServer()
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const chunks: Buffer[] = []
    stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    stream.on('end', () => {
      requests.push(`${headers[':path']} ${Buffer.concat(chunks).toString('hex')}`)
      stream.respond({ ':status': 200 }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status }))
      stream.end(Buffer.from(framed(hex), 'hex'))
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

/** A flag and the length precede a message. */
const framed = (hex: string): string => (hex.length / 2).toString(16).padStart(10, '0') + hex

const KEY = `0a0c${Buffer.from('t/0000000007').toString('hex')}`
const VALUE = Buffer.from('0100ff', 'hex')

test('an insert is a PutRequest', async () => {
  const { origin, requests } = await etcd('0')
  await using client = new EtcdClient(origin)
  await client.insert('t', 7, VALUE)
  expect(requests).toEqual([`/etcdserverpb.KV/Put ${framed(`${KEY}12030100ff`)}`])
})

test('a read is a RangeRequest that does not ask to be serializable', async () => {
  const { origin, requests } = await etcd('0', '12052a030100ff2001')
  await using client = new EtcdClient(origin)
  expect(await client.read('t', 7)).toEqual(VALUE)
  expect(requests).toEqual([`/etcdserverpb.KV/Range ${framed(KEY)}`])
})

test('a request fails with a status other than 0', async () => {
  await using client = new EtcdClient((await etcd('14')).origin)
  await expect(client.insert('t', 7, VALUE)).rejects.toThrow('grpc-status 14')
})

test('a request fails without a connection', async () => {
  await using client = new EtcdClient('http://127.0.0.1:1')
  await expect(client.insert('t', 7, VALUE)).rejects.toThrow('ECONNREFUSED')
})

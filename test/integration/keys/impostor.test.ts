import { RAFT_PROTOCOL } from '@quorumlite/transport'
import { encodeHandshakeFrame, NONCE_BYTES, OWN_VERSIONS } from '@quorumlite/wire'
import { expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

test.each([
  ['STORAGE_ID_MISMATCH', 'hello'],
  ['TIMELINE_CHANGED', 'proof'],
])('a node key without the secret stops no member by %s in place of its %s', async (code, step) => {
  const cluster = await InlineCluster.start({ seed: 1 })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  await cluster.stopNode(2)
  const refused = new Set<string>()
  const impostor = cluster.network.createTransport(cluster.machines[2]!.peerId)
  await impostor.handle(RAFT_PROTOCOL, (channel) => {
    const hello = { ...OWN_VERSIONS, nonce: new Uint8Array(NONCE_BYTES) }
    if (step === 'proof') channel.send(encodeHandshakeFrame({ kind: 'hello', value: hello }))
    channel.send(encodeHandshakeFrame({ kind: 'refusal', value: { code, message: '', hint: '' } }))
    refused.add(channel.remotePeer)
  })
  await cluster.until(() => refused.size === 2, 'dials of both members')
  await cluster.clock.advance(100)
  expect(cluster.failures).toEqual([])
  await cluster.run(client.execute('create table t (v)'))
})

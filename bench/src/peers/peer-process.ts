// Runs a load on a peer in a separate process. load-process.ts is the counterpart for our nodes.

import { randomBytes } from 'node:crypto'
import { serveFork } from '../load/load.ts'
import { measureCalls } from '../load/measure-calls.ts'
import { DqliteClient } from './dqlite.ts'
import { EtcdClient } from './etcd.ts'
import type { PeerClient, PeerSettings } from './peer.ts'

const BLOBS = Array.from({ length: 1024 }, () => new Uint8Array(randomBytes(100)))

await serveFork<PeerSettings>(async (settings, began) => {
  using client = clientOf(settings)
  // Ascending keys that no earlier run has used.
  let next = Date.now() * 1000
  const put = (): Promise<void> => client.put(`key-${next++}`, BLOBS[next % BLOBS.length]!)
  const calls = Array.from({ length: settings.callers }, () => put)
  await measureCalls(calls, settings.warmUpSeconds)
  began()
  return await measureCalls(calls, settings.seconds)
})

function clientOf({ kind, origin, callers }: PeerSettings): PeerClient {
  switch (kind) {
    case 'etcd':
      return new EtcdClient(origin)
    case 'dqlite':
      return new DqliteClient(origin, callers)
  }
}

import { RELAYED_STREAMS_MAX, type Channel } from '@quorumlite/transport'
import { expect } from 'vitest'
import { RawRelayClient } from '../../support/raw-relay-client.ts'
import type { LimitCases } from './limit-case.ts'

export const CONNECTION_LIMITS: LimitCases = {
  relayedStreamsMax: {
    value: RELAYED_STREAMS_MAX,
    async exceed({ cluster }) {
      const client = new RawRelayClient(cluster)
      const open = (): Promise<Channel> => client.open(1, 0)
      // A closed stream does not count.
      const closed = await cluster.run(open())
      closed.abort(new Error('no longer needed'))
      const allowed = Promise.all(Array.from({ length: RELAYED_STREAMS_MAX }, open))
      await expect(cluster.run(allowed)).resolves.toBeDefined()
      await cluster.run(open())
    },
  },
}

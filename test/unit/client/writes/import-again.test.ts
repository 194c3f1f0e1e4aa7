// An import that is sent again reads its source again, or the copy that it has kept.

import type { Client } from '@quorumlite/client'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeCluster } from '../support/fake-cluster.ts'

let cluster: FakeCluster
let client: Client

beforeEach(async () => {
  cluster = await FakeCluster.start()
  client = await cluster.connect()
})

afterEach(async () => {
  await cluster.stop()
})

const executed = (): string[] => cluster.log.executions.map(({ what }) => what)

describe('an import that is sent again', () => {
  it('sends the same bytes, also if its source reuses one buffer', async () => {
    let received = 0
    cluster.node(1).script = ({ body }, stream) => {
      if (body.kind !== 'importChunk' || ++received !== 3) return false
      stream.drop()
      return true
    }
    async function* reusing(): AsyncIterable<Uint8Array> {
      const buffer = new Uint8Array(2)
      for (const text of ['ab', 'cd', 'ef']) {
        buffer.set(Buffer.from(text))
        yield buffer
      }
    }
    await cluster.settle(client.importDatabase('main', reusing()))
    expect(executed()).toEqual(['import main abcdef'])
  })

  it('reports that the first attempt was executed, also if its source cannot be read again', async () => {
    cluster.node(1).script = (request, stream) => {
      if (request.body.kind !== 'write') return false
      stream.serve(request)
      stream.drop()
      return true
    }
    let opened = 0
    const source = (): AsyncIterable<Uint8Array> => {
      if (++opened > 1) throw new Error('the file is gone')
      return (async function* () {
        yield Buffer.from('ab')
      })()
    }
    await cluster.settle(client.importDatabase('main', source))
    expect(executed()).toEqual(['import main ab'])
  })
})

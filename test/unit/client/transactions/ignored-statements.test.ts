import type { Client, Transaction } from '@quorumlite/client'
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

describe('a failed statement of a transaction that continues', () => {
  it('prevents the COMMIT if it was not awaited', async () => {
    const work = client.transaction(async (tx) => {
      void tx.execute('fail')
      await tx.execute('two')
    })
    expect(await cluster.failure(work)).toMatchObject({ code: 'SQL_ERROR' })
    expect(executed()).toEqual([])
  })

  const LOOKS: Record<string, (tx: Transaction) => Promise<unknown>> = {
    'awaits it': async (tx) => {
      try {
        await tx.execute('fail')
      } catch {
        // Deliberately not awaited.
      }
    },
    'catches it': (tx) => tx.execute('fail').catch(() => undefined),
    'awaits it among others': (tx) => Promise.allSettled([tx.execute('fail'), tx.query('select')]),
    'looks at it later': async (tx) => {
      const failing = tx.execute('fail')
      await tx.execute('one')
      await failing.catch(() => undefined)
    },
  }

  it.each(Object.keys(LOOKS))('does not prevent it if the caller %s', async (how) => {
    const work = client.transaction(async (tx) => {
      await LOOKS[how]!(tx)
      await tx.execute('two')
    })
    await cluster.settle(work)
    expect(executed().at(-1)).toBe('two')
  })
})

import type { Client } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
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
  await cluster.clock.advance(100)
  expect(cluster.clock.timerCount).toBe(0)
})

const settle = <T>(promise: Promise<T>): Promise<T> => cluster.settle(promise)
const executed = (): string[] => cluster.log.executions.map(({ what }) => what)
const rollbacks = (): number => cluster.node(1).received('rollback').length

describe('an explicit transaction', () => {
  it('is committed by commit()', async () => {
    const tx = await settle(client.begin())
    await settle(tx.execute('one'))
    const [row] = await settle(tx.query('select node'))
    expect(row).toEqual({ node: 1 })
    expect(executed()).toEqual([])
    await settle(tx.commit())
    expect(executed()).toEqual(['one'])
    expect(tx.ended?.code).toBe('CLOSED')
    expect(await cluster.failure(tx.execute('two'))).toMatchObject({ code: 'CLOSED' })
    expect(await cluster.failure(tx.commit())).toMatchObject({ code: 'CLOSED' })
    expect(await cluster.failure(tx.rollback())).toMatchObject({ code: 'CLOSED' })
    await tx[Symbol.asyncDispose]()
    expect(rollbacks()).toBe(0)
  })

  it('is rolled back by rollback(), which is idempotent', async () => {
    const tx = await settle(client.begin())
    await settle(tx.execute('one'))
    await settle(tx.rollback())
    await settle(tx.rollback())
    expect(await cluster.failure(tx.commit())).toMatchObject({ code: 'CLOSED' })
    expect(executed()).toEqual([])
    expect(rollbacks()).toBe(1)
  })

  it('is rolled back at the end of its block', async () => {
    const work = (async () => {
      await using tx = await client.begin()
      await tx.execute('one')
    })()
    await settle(work)
    expect(executed()).toEqual([])
    expect(rollbacks()).toBe(1)
  })

  it('stays open after a failed statement', async () => {
    const tx = await settle(client.begin())
    expect(await cluster.failure(tx.execute('fail'))).toMatchObject({ code: 'SQL_ERROR' })
    expect(tx.ended).toBeUndefined()
    await settle(tx.execute('one'))
    await settle(tx.commit())
    expect(executed()).toEqual(['one'])
  })

  it('is lost with its connection, and rejects all later calls', async () => {
    const tx = await settle(client.begin())
    await settle(tx.execute('one'))
    cluster.node(1).dropStreams()
    const error = await cluster.failure(tx.execute('two'))
    expect(error).toMatchObject({ code: 'TRANSACTION_LOST', outcome: 'not-executed' })
    expect(tx.ended?.message).toBe((error as Error).message)
    expect(await cluster.failure(tx.commit())).toBe(tx.ended)
    await settle(tx.rollback())
    expect(executed()).toEqual([])
  })

  it('is rolled back by its signal, also between two calls', async () => {
    const abort = new AbortController()
    const tx = await settle(client.begin({ signal: abort.signal }))
    await settle(tx.execute('one'))
    abort.abort()
    expect(tx.ended).toMatchObject({ code: 'ABORTED', outcome: 'not-executed' })
    expect(await cluster.failure(tx.commit())).toBe(tx.ended)
    await cluster.until(() => rollbacks() === 1)
  })

  it('has an unknown outcome, however often it is asked, if its signal fires during COMMIT', async () => {
    const abort = new AbortController()
    const tx = await settle(client.begin({ signal: abort.signal }))
    await settle(tx.execute('one'))
    cluster.node(1).answerDelayMs = 5_000
    const first = tx.commit()
    first.catch(() => undefined)
    await cluster.until(() => cluster.node(1).received('commit').length === 1)
    abort.abort()
    const error = await cluster.failure(first)
    expect(error).toMatchObject({ outcome: 'unknown' })
    expect(await cluster.failure(tx.commit())).toBe(error)
    expect(executed()).toEqual(['one'])
    cluster.node(1).answerDelayMs = 0
    await cluster.clock.advance(5_000)
  })

  it('is rolled back when the client is closed', async () => {
    const tx = await settle(client.begin())
    await settle(client.close())
    expect(tx.ended?.code).toBe('CLOSED')
    expect(executed()).toEqual([])
  })

  it('cannot begin without a leader, and leaves no timer', async () => {
    cluster.lead()
    const failure = await cluster.failure(client.begin({ timeoutMs: 300 }))
    expect(failure).toMatchObject({ code: 'TIMEOUT' })
    const aborted = client.begin({ signal: AbortSignal.abort() })
    expect(await cluster.failure(aborted)).toMatchObject({ code: 'ABORTED' })
  })

  it('can read a snapshot from any node', async () => {
    const tx = await settle(client.begin({ readOnly: true, readFrom: 3 }))
    expect(await settle(tx.query('select node'))).toEqual([{ node: 3 }])
    await settle(tx.commit())
    await cluster.until(() => cluster.node(3).received('rollback').length === 1)
  })
})

describe('the rollback of a read-only transaction', () => {
  it('succeeds if the connection breaks meanwhile, since the node then rolls back', async () => {
    const tx = await settle(client.begin({ readOnly: true, readFrom: 1 }))
    cluster.node(1).script = ({ body }, stream) => body.kind === 'rollback' && (stream.drop(), true)
    await settle(tx.rollback())
    expect(rollbacks()).toBe(1)
  })

  it('rejects with any other error', async () => {
    const tx = await settle(client.begin({ readOnly: true, readFrom: 1 }))
    failEvery('rollback', new QuorumliteError('NODE_FAILED', 'the disk has failed'))
    expect(await cluster.failure(tx.rollback())).toMatchObject({ code: 'NODE_FAILED' })
  })
})

it('a statement for which the node has no room is sent again until its timeout', async () => {
  const tx = await settle(client.begin({ timeoutMs: 1_000 }))
  failEvery('step', new QuorumliteError('TOO_MANY_REQUESTS', 'there is no room'))
  expect(await cluster.failure(tx.execute('one'))).toMatchObject({
    message: expect.stringContaining('there is no room'),
  })
  expect(cluster.node(1).received('step').length).toBeGreaterThan(1)
  await settle(tx.rollback())
  expect(executed()).toEqual([])
})

function failEvery(kind: 'rollback' | 'step', error: QuorumliteError): void {
  cluster.node(1).script = ({ id, body }, stream) => {
    if (body.kind === kind) stream.fail(id, error)
    return body.kind === kind
  }
}

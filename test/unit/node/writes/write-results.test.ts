import { expect, test } from 'vitest'
import type { Responder } from '../../../../packages/core/node/src/server/responder.ts'
import { respondWith } from '../../../../packages/core/node/src/server/write-handler.ts'
import { PublishedIndex } from '../../../../packages/core/sql/src/client/published-index.ts'

// The response to a write that is committed as entry 5, on a node that has published entries up to 4.

function answer(isInProcess: boolean): { published: PublishedIndex; sent: unknown[] } {
  const published = new PublishedIndex(4)
  const sent: unknown[] = []
  const positionAt = (index: number) => ({ timelineId: new Uint8Array(16), index })
  const responder = {
    isInProcess,
    count: 1,
    sendResult: ({ result, toBody }: Parameters<Responder['sendResult']>[0]) =>
      sent.push(toBody(result).value),
  }
  const replica = { published, reads: { positionAt } }
  respondWith(replica as never, responder as never)({ kind: 'recorded', index: 5, result: RESULT })
  return { published, sent }
}

const RESULT = Uint8Array.of(1)
const RESPONSE = [{ position: { index: 5 }, result: RESULT }]

test('a remote client gets it immediately and sends the position with its next read', () => {
  expect(answer(false).sent).toMatchObject(RESPONSE)
})

test('a client in the same process gets it after the entry is published', () => {
  const { published, sent } = answer(true)
  expect(sent).toEqual([])
  published.advance(5)
  expect(sent).toMatchObject(RESPONSE)
})

test('a client in the same process also gets it if the node cannot publish the entry', () => {
  const { published, sent } = answer(true)
  published.abandon()
  expect(sent).toMatchObject(RESPONSE)
})

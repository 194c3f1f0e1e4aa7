// When a node answers a write, its session table must already contain the same result.

import type { InlineNode } from '@quorumlite/node'
import { decodeResultList } from '@quorumlite/wire'

type Replica = InlineNode['server']['replica']
type Submit = Replica['writes']['submit']
type Key = Parameters<Submit>[0]
type Outcome = Parameters<Parameters<Submit>[2]>[0]

/** Returns the violation, if the outcome differs from the recorded result. */
export function checkRecordedResult(
  replica: Replica,
  key: Key,
  outcome: Outcome,
): string | undefined {
  if (outcome.kind === 'failure') return undefined
  const { session, sequenceNumber } = key
  const { index, result } = outcome
  const response = `node ${replica.nodeId} answered request ${sequenceNumber} of session ${session} as of entry ${index}`
  const lookup = replica.state.sessions.lookup(session, sequenceNumber)
  if (lookup.kind === 'new') return `${response}, but no result is recorded`
  // Results that the client has acknowledged are deleted.
  if (lookup.kind !== 'completed') return undefined
  const { request } = lookup
  if (request.index !== index) return `${response}, but it is recorded for entry ${request.index}`
  if (!isEqual(request.result, result)) return `${response}, but another result is recorded`
  return undefined
}

/** The outcome of each write: coalesced writes have one outcome unless they are split. */
export function outcomesOf(
  key: Key,
  operation: Parameters<Submit>[1],
  outcome: Outcome,
  position: number | undefined,
): { readonly key: Key; readonly outcome: Outcome }[] {
  const count = operation.kind === 'execute' ? operation.writes.count : 1
  if (position !== undefined || count === 1 || outcome.kind === 'failure') {
    return [{ key: { ...key, sequenceNumber: key.sequenceNumber + (position ?? 0) }, outcome }]
  }
  return decodeResultList(outcome.result, count).map((result, i) => ({
    key: { ...key, sequenceNumber: key.sequenceNumber + i },
    outcome: { ...outcome, result },
  }))
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i])
}

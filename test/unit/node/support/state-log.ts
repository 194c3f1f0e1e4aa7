// A state machine and a log. The test appends entry by entry.

import { EntryType, type ConfState, type Entry } from '@quorumlite/raft'
import {
  encodeEntryPayload,
  encodeRecordedResult,
  type Commit,
  type EntryBody,
  type RequestKey,
} from '@quorumlite/wire'
// Internal to the package.
import type { ApplyResult } from '../../../../packages/core/node/src/replica/state-machine/apply-result.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'

const CONF: ConfState = {
  voters: [1],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}
export const OK = encodeRecordedResult({ kind: 'ok', value: { results: [] } })
export const TTL_MS = 60_000

export let state: StateMachine
/** Index of the last entry. */
export let index: number
export let term: number
export let clockMs: number

export function beginLog(): void {
  state = new StateMachine(new Uint8Array(16).fill(7), new Uint8Array(16).fill(8))
  index = 0
  term = 1
  clockMs = 1_000
}

export function enterTerm(next: number): void {
  term = next
}

export function append(body: EntryBody, logClockMs = clockMs): ApplyResult {
  return applyData(encodeEntryPayload({ logClockMs, body }))
}

export function applyData(data: Uint8Array, type: Entry['type'] = EntryType.normal): ApplyResult {
  return state.apply({ index: ++index, term, type, data }, () => CONF)
}

/** Page records with a page count and a checksum in their header. The state machine reads only the header. */
export function pages(pageCount: number, checksum: number, bytes = 40): Uint8Array {
  const encoded = new Uint8Array(bytes)
  const view = new DataView(encoded.buffer)
  view.setUint8(0, 1)
  view.setUint32(4, pageCount, true)
  view.setUint32(24, checksum, true)
  return encoded
}

export function create(name: string): number {
  append({
    kind: 'createDatabase',
    value: {
      name,
      page1: new Uint8Array(4096),
      checksum: new Uint8Array(8),
      request: key(0, 0),
      ifNotExists: true,
    },
  })
  return state.databases.find(name)!.id
}

export function openSession(): number {
  append({ kind: 'openSession', value: { ttlMs: TTL_MS, peer: 'client', replacesUnused: false } })
  return index
}

export function key(session: number, sequenceNumber: number, lowWatermark = 1): RequestKey {
  return { session, sequenceNumber, lowWatermark }
}

export function commitOf(
  database: number,
  request: RequestKey,
  baseSequence: number,
  over: object = {},
): Commit {
  return {
    database,
    term,
    request,
    result: OK,
    baseSequence,
    pages: pages(2, baseSequence + 1),
    fragments: 0,
    commitId: 0,
    count: 0,
    ...over,
  }
}

export function commit(...as: Parameters<typeof commitOf>): ApplyResult {
  return append({ kind: 'commit', value: commitOf(...as) })
}

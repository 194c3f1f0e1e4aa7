import { type ConfState, type Message, MessageType, type Snapshot } from '@quorumlite/raft'
import type {
  DatabaseState,
  EntryBodies,
  EntryPayload,
  Member,
  RaftFrame,
  ReplicatedState,
  RequestKey,
} from '@quorumlite/wire'
import * as fc from 'fast-check'
import type { Arbitrary } from 'fast-check'
import { accessChange, principalState, sessionOwner, tokenState } from './access.ts'
import { bytes, bytesOf, flag, list, natural, oneOf, text, uint32 } from './fields.ts'
import { fleetChange } from './fleet.ts'

export const confState: Arbitrary<ConfState> = fc.record({
  voters: list(natural),
  learners: list(natural),
  votersOutgoing: list(natural),
  learnersNext: list(natural),
  autoLeave: flag,
})

const snapshot: Arbitrary<Snapshot> = fc.record({
  metadata: fc.record({ index: natural, term: natural, confState }),
})

const raftMessage: Arbitrary<Message> = fc
  .record({
    type: fc.constantFrom(...Object.values(MessageType)),
    from: natural,
    to: natural,
    term: natural,
    logTerm: natural,
    index: fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 10 }),
    entries: list(
      fc.record({ index: fc.constant(0), term: natural, type: fc.constantFrom(0, 1), data: bytes }),
    ),
    commit: natural,
    reject: flag,
    rejectHint: natural,
    context: natural,
    trust: fc.constantFrom(0, 1, 2),
    marks: list(fc.record({ id: natural, index: natural, term: natural })),
    snapshot: fc.option(snapshot, { nil: undefined }),
  })
  .map((message) => ({
    ...message,
    entries: message.entries.map((entry, i) => ({
      ...entry,
      index: message.index + 1 + i,
    })),
  }))

export const raftFrame: Arbitrary<RaftFrame> = fc.record(
  {
    messages: list(raftMessage),
    leaseGuardMs: fc.integer({ min: 1, max: 300 }),
    lease: fc.oneof(
      fc.record({
        kind: fc.constant('request' as const),
        value: fc.record({ term: natural, request: natural }),
      }),
      fc.record({
        kind: fc.constant('grant' as const),
        value: fc.record({ request: natural, index: natural }),
      }),
      fc.record({ kind: fc.constant('recall' as const), value: fc.record({}) }),
      fc.record({
        kind: fc.constant('release' as const),
        value: fc.record({ firstRequest: natural, lastRequest: natural }),
      }),
    ),
  },
  { requiredKeys: ['messages'] },
)

export const request: Arbitrary<RequestKey> = fc.record({
  session: natural,
  sequenceNumber: natural,
  lowWatermark: natural,
})

export const keepSessions = fc.record({ sessions: list(natural), lowWatermarks: list(natural) })
export const closeSession = fc.record({ session: natural })

const answer = { request, result: bytes, count: uint32 }
const commit = fc.record({
  ...answer,
  database: natural,
  term: natural,
  baseSequence: natural,
  pages: bytes,
  fragments: uint32,
  commitId: natural,
})

export const entryPayload: Arbitrary<EntryPayload> = fc.record({
  logClockMs: natural,
  body: oneOf<EntryBodies>({
    commit,
    groupCommit: fc.record({ commit, others: fc.array(fc.record(answer)) }),
    fragment: fc.record({
      database: natural,
      term: natural,
      commitId: natural,
      ordinal: uint32,
      pages: bytes,
    }),
    openSession: fc.record({
      ttlMs: natural,
      owner: sessionOwner,
      peer: fc.string(),
      replacesUnused: fc.boolean(),
    }),
    keepSessions,
    closeSession,
    claimRequest: fc.record({ token: text, id: text, nonce: natural }),
    notExecuted: fc.record({ request }),
    raiseClusterVersion: fc.record({ version: uint32 }),
    beginDraft: fc.record({
      target: natural,
      baseSequence: natural,
      page1: bytes,
      checksum: bytes,
    }),
    adoptDraft: fc.record({
      draft: natural,
      request,
      result: bytes,
      baseSequence: natural,
      checksum: bytesOf(8),
    }),
    dropDraft: fc.record({ draft: natural }),
    eraseResults: fc.constant({}),
    reportForeignKeys: fc.record({ database: natural, token: text, isOff: flag }),
    createDatabase: fc.record({
      name: text,
      page1: bytes,
      checksum: bytesOf(8),
      request,
      ifNotExists: flag,
    }),
    changeAccess: fc.record({ change: accessChange, request }),
    changeFleet: fc.record({ change: fleetChange, request, page1: bytes, checksum: bytes }),
    dropDatabase: fc.record({ name: text, request, ifExists: flag }),
    copyDatabase: fc.record({ source: text, name: text, request, ifNotExists: flag }),
    setSizeLimit: fc.record({ database: text, pagesMax: natural, request }),
  }),
})

const labels = { storageId: text, name: text, entry: text }
export const joining = { ...labels, addresses: list(text), staysLearner: flag }
const assigned = { nodeId: natural, peerId: text, provisional: flag }
export const placed = { staysSpare: fc.constant(true), failureDomain: fc.string({ minLength: 1 }) }
export const member: Arbitrary<Member> = fc.oneof(
  fc.record({ ...assigned, ...joining }),
  fc.record({ ...assigned, ...joining, ...placed, spare: fc.constant(true) }),
)

const role = fc.constantFrom('voter', 'standby', 'spare', 'none')
const roleChange = fc.record({
  nodeId: natural,
  from: role,
  to: role,
  reason: text,
  atMs: natural,
  index: natural,
})
export const roleRecords = {
  roleSettings: fc.record({ standbys: fc.nat(), replaceAfterMs: natural }),
  roleChanges: fc.array(roleChange, { minLength: 1, maxLength: 2 }),
}

export const databaseState: Arbitrary<DatabaseState> = fc.record({
  id: natural,
  name: text,
  sequence: natural,
  checksum: bytesOf(8).map((checksum) => Buffer.from(checksum).toString('hex')),
  pageCount: natural,
  createdIndex: natural,
  family: natural,
  pagesMax: natural,
})

export const replicatedState: Arbitrary<ReplicatedState> = fc.record({
  clusterVersion: fc.constantFrom(5, 6),
  appliedIndex: natural,
  appliedTerm: natural,
  confState,
  logClockMs: natural,
  databases: list(databaseState),
  principals: list(principalState),
  tokens: list(tokenState),
  sessions: list(
    fc.record({
      id: natural,
      peer: fc.string(),
      owner: sessionOwner,
      ttlMs: natural,
      lastActiveMs: natural,
      lowWatermark: natural,
      records: list(fc.record({ sequenceNumber: natural, index: natural, result: bytes })),
    }),
  ),
  members: list(member),
  nextDatabaseId: natural,
  nextNodeId: natural,
  voterTarget: fc.nat(),
  ...roleRecords,
  removedNodes: list(natural),
  clusterId: bytes,
  timelineId: bytes,
  databasePagesMax: natural,
})

// Random messages of every kind, for properties of all codecs.

import type { ConfState, Message, MessageType, Snapshot } from '@quorumlite/raft'
import type {
  ClientRequest,
  ClientRequestBodies,
  ClientResponse,
  ClientResponseBodies,
  DatabaseState,
  EntryBodies,
  EntryPayload,
  ExecuteBatch,
  Failure,
  HandshakeFrame,
  Member,
  RaftFrame,
  QueryRequest,
  RecordedResult,
  Rows,
  ReplicatedState,
  RequestKey,
  SnapshotFrame,
  Statement,
  StatementResult,
  WriteOperations,
  WriteRequest,
} from '@quorumlite/wire'
import { encodeWrite } from '@quorumlite/wire'
import fc, { type Arbitrary } from 'fast-check'

/** Small numbers and the limits of varints and safe integers. */
export const natural: Arbitrary<number> = fc.oneof(
  fc.nat(300),
  fc.maxSafeNat(),
  fc.constantFrom(
    0,
    127,
    128,
    2 ** 28 - 1,
    2 ** 28,
    2 ** 31,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 49,
    2 ** 53 - 1,
  ),
)
export const uint32: Arbitrary<number> = fc.oneof(fc.nat(300), fc.nat(2 ** 32 - 1))
export const text: Arbitrary<string> = fc.string({ unit: 'binary', maxLength: 200 })
export const bytes: Arbitrary<Uint8Array> = fc.uint8Array({ maxLength: 300 })
const flag = fc.boolean()
const list = <Item>(item: Arbitrary<Item>): Arbitrary<Item[]> => fc.array(item, { maxLength: 5 })
const bytesOf = (length: number): Arbitrary<Uint8Array> =>
  fc.uint8Array({ minLength: length, maxLength: length })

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

export const raftMessage: Arbitrary<Message> = fc
  .record({
    type: fc.integer({ min: 1, max: 13 }) as Arbitrary<MessageType>,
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
    snapshot: fc.option(snapshot, { nil: undefined }),
  })
  .map((message) => ({
    ...message,
    entries: message.entries.map((entry, i) => ({
      ...entry,
      index: message.index + 1 + i,
    })),
  }))

export const raftFrame: Arbitrary<RaftFrame> = fc.record({
  group: natural,
  messages: list(raftMessage),
})

export const request: Arbitrary<RequestKey> = fc.record({
  session: natural,
  sequenceNumber: natural,
  lowWatermark: natural,
})

const keepSessions = fc.record({ sessions: list(natural), lowWatermarks: list(natural) })
const closeSession = fc.record({ session: natural })

/** One alternative, each with the same probability. The compiler checks that none is missing. */
function oneOf<Values>(alternatives: { [Kind in keyof Values]: Arbitrary<Values[Kind]> }) {
  type Alternative = {
    [Kind in keyof Values]: { kind: Kind; value: Values[Kind] }
  }[keyof Values]
  const kinds = Object.keys(alternatives) as (keyof Values)[]
  return fc.oneof(
    ...kinds.map((kind) => alternatives[kind].map((value) => ({ kind, value }) as Alternative)),
  )
}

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
    openSession: fc.record({ ttlMs: natural, peer: fc.string(), replacesUnused: fc.boolean() }),
    keepSessions,
    closeSession,
    notExecuted: fc.record({ request }),
    raiseClusterVersion: fc.record({ version: uint32 }),
    createDatabase: fc.record({
      name: text,
      page1: bytes,
      checksum: bytesOf(8),
      request,
      ifNotExists: flag,
    }),
    dropDatabase: fc.record({ name: text, request, ifExists: flag }),
    copyDatabase: fc.record({ source: text, name: text, request, ifNotExists: flag }),
    setSizeLimit: fc.record({ database: text, pagesMax: natural, request }),
  }),
})

const labels = { storageId: text, name: text, entry: text }
const joining = { ...labels, addresses: list(text), staysLearner: flag }
const assigned = { nodeId: natural, peerId: text, provisional: flag }
export const member: Arbitrary<Member> = fc.record({ ...assigned, ...joining })

const databaseState: Arbitrary<DatabaseState> = fc.record({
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
  clusterVersion: fc.constantFrom(1, 2),
  appliedIndex: natural,
  appliedTerm: natural,
  confState,
  logClockMs: natural,
  databases: list(databaseState),
  sessions: list(
    fc.record({
      id: natural,
      peer: fc.string(),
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
  removedNodes: list(natural),
  clusterId: bytes,
  timelineId: bytes,
  databasePagesMax: natural,
})

const positionFields = { group: natural, timelineId: bytes, index: natural }
const position = fc.record(positionFields)
const maybePosition = fc.option(position, { nil: undefined })
const parameters = fc.record({ cells: bytes, names: list(text) })
const statement: Arbitrary<Statement> = fc.record({ sql: text, parameters })
const consistency = fc.constantFrom('linearizable' as const, 'session' as const, 'stale' as const)
const role = fc.constantFrom('voter' as const, 'learner' as const)

export const executeBatch: Arbitrary<ExecuteBatch> = fc.record({
  database: text,
  statements: list(statement),
  foreignKeysOff: flag,
})
const coalescedWrites = fc.record({ database: text, count: fc.constant(2), statements: bytes })
const write: Arbitrary<WriteRequest> = fc.record({
  request,
  operation: oneOf<WriteOperations>({
    execute: fc.oneof(executeBatch.map(encodeWrite), coalescedWrites),
    createDatabase: fc.record({ name: text, ifNotExists: flag }),
    dropDatabase: fc.record({ name: text, ifExists: flag }),
    copyDatabase: fc.record({ source: text, name: text, ifNotExists: flag }),
    import: fc.record({ database: text, upload: natural, create: flag }),
    executeUploaded: fc.record({ upload: natural }),
    setSizeLimit: fc.record({ database: text, pagesMax: natural }),
  }),
})

export const writeResult = fc.record({ position, result: bytes, count: uint32 })

export const queryRequest: Arbitrary<QueryRequest> = fc.record({
  database: text,
  statement: bytes,
  consistency,
  minimum: maybePosition,
  stalenessMaxMs: natural,
  window: uint32,
})

export const rows: Arbitrary<Rows> = fc.record({
  columns: list(text),
  rowCount: natural,
  cells: bytes,
  last: flag,
  unfinished: flag,
  position: maybePosition,
  nodeId: natural,
})

export const clientRequest: Arbitrary<ClientRequest> = fc.record({
  id: natural,
  group: natural,
  timeoutMs: natural,
  body: oneOf<ClientRequestBodies>({
    openSession: fc.record({ ttlMs: natural }),
    keepSessions,
    closeSession,
    write,
    query: queryRequest,
    begin: fc.record({
      database: text,
      readOnly: flag,
      consistency,
      minimum: maybePosition,
      stalenessMaxMs: natural,
    }),
    step: fc.record({
      transaction: natural,
      statement: fc.oneof(
        bytes,
        natural
          .map((upload) => ({ upload: upload + 1 }))
          .filter(({ upload }) => Number.isSafeInteger(upload)),
      ),
    }),
    commit: fc.record({ transaction: natural, request }),
    rollback: fc.record({ transaction: natural }),
    outcome: fc.record({ request }),
    cancel: fc.record({ requestId: natural }),
    listDatabases: fc.constant({}),
    status: fc.record({
      withoutDatabases: flag,
      waitForLeaderMs: fc.nat(),
      unreachableLeaderId: natural,
    }),
    join: fc.record(joining),
    changeRole: fc.record({ nodeId: natural, role, force: flag }),
    removeNode: fc.record({ nodeId: natural, force: flag }),
    transferLeadership: fc.record({ nodeId: natural }),
    importChunk: fc.record({ upload: natural, offset: natural, data: bytes }),
    waitFor: fc.record({ position }),
    export: fc.record({
      database: text,
      consistency,
      minimum: maybePosition,
      stalenessMaxMs: natural,
      window: uint32.filter((window) => window > 0),
    }),
    grantCredit: fc.record({ requestId: natural, chunks: uint32 }),
  }),
})

export const failure: Arbitrary<Failure> = fc.record({
  code: text,
  message: text,
  hint: text,
  retryable: flag,
  sqliteCode: uint32,
  sqlOffset: fc.option(uint32, { nil: undefined }),
  leaderId: natural,
  leaderAddresses: list(text),
  statementIndex: fc.option(uint32, { nil: undefined }),
  rowIndex: fc.option(uint32, { nil: undefined }),
})

export const statementResult: Arbitrary<StatementResult> = fc.record({
  changes: natural,
  lastInsertRowid: bytes,
  columns: list(text),
  rowCount: natural,
  cells: bytes,
})

export const recordedResult: Arbitrary<RecordedResult> = fc.oneof(
  fc.record({
    kind: fc.constant('ok' as const),
    value: fc.record({ results: list(statementResult) }),
  }),
  fc.record({ kind: fc.constant('failure' as const), value: failure }),
  fc.constant({ kind: 'notExecuted' as const }),
  fc.record({ kind: fc.constant('resultNotKept' as const), limit: fc.string({ minLength: 1 }) }),
)

const snapshotProgress = fc.option(
  fc.record({
    nodeId: natural,
    pagesDone: natural,
    pagesTotal: natural,
    bytes: natural,
    elapsedMs: natural,
    resumed: uint32,
  }),
  { nil: undefined },
)

export const clientResponse: Arbitrary<ClientResponse> = fc.record({
  id: natural,
  body: oneOf<ClientResponseBodies>({
    failure,
    sessionOpened: fc.record({ session: natural, ttlMs: natural, position }),
    done: fc.record({ position: maybePosition }),
    writeResult,
    rows,
    begun: fc.record({ transaction: natural, position: maybePosition, nodeId: natural }),
    stepResult: bytes,
    databases: fc.record({
      databases: list(databaseState),
      databasePagesMax: natural,
      position: maybePosition,
    }),
    status: fc.record({
      nodeId: natural,
      peerId: text,
      clusterId: bytes,
      timelineId: bytes,
      role: text,
      leaderId: natural,
      term: natural,
      commitIndex: natural,
      appliedIndex: natural,
      firstIndex: natural,
      lastIndex: natural,
      confState,
      members: list(member),
      databases: list(databaseState),
      databasePagesMax: natural,
      voterTarget: fc.nat(),
      evictedDatabases: list(natural),
      peers: list(
        fc.record({
          nodeId: natural,
          match: natural,
          state: text,
          connected: flag,
          sentBytes: natural,
          snapshot: snapshotProgress,
        }),
      ),
      sessions: natural,
      limits: list(fc.record({ name: fc.string(), used: natural, max: natural })),
      uptimeMs: natural,
      version: text,
      checkpointIndex: natural,
      failure: text,
      storage: fc.record({
        checkpoints: natural,
        checkpointPages: natural,
        checkpointBytes: natural,
        lastCheckpointMs: natural,
        checkpointRunning: flag,
        logBytesSinceCheckpoint: natural,
        diskFreeBytes: fc.option(natural, { nil: undefined }),
        diskReserveBytes: natural,
        databaseLoads: natural,
      }),
      memory: fc.record({
        wasmBytes: natural,
        wasmLimitBytes: natural,
        pageBytes: natural,
        freePageBytes: natural,
        pinnedBytes: natural,
        otherBytes: natural,
        growthBytes: natural,
        residentBytes: fc.option(natural, { nil: undefined }),
        heapBytes: fc.option(natural, { nil: undefined }),
      }),
      receiving: snapshotProgress,
      integrity: fc.record({
        outOfService: text,
        mismatches: natural,
        repairs: natural,
        memoryPagesScrubbed: natural,
        diskPagesScrubbed: natural,
        lastRepair: fc.option(
          fc.record({ from: text, nodeId: natural, atMs: natural, tookMs: natural }),
          { nil: undefined },
        ),
      }),
    }),
    joined: fc.record({ nodeId: natural, clusterId: bytes, members: list(member) }),
    exportChunk: fc.record({
      offset: natural,
      data: bytes,
      last: flag,
      bytesTotal: natural,
      position: maybePosition,
      nodeId: natural,
    }),
  }),
})

const frameOf = <Kind extends string, Value>(
  kind: Kind,
  value: Arbitrary<Value>,
): Arbitrary<{ kind: Kind; value: Value }> => fc.record({ kind: fc.constant(kind), value })

export const handshakeFrame: Arbitrary<HandshakeFrame> = fc.oneof(
  frameOf(
    'hello',
    fc.record({
      version: uint32,
      versionMin: uint32,
      nonce: bytesOf(32),
    }),
  ),
  frameOf('identity', fc.record({ clusterId: bytes, nodeId: natural, storageId: text })),
  frameOf('welcome', fc.constant({})),
  frameOf('relay', fc.record({ nodeId: natural, clientPeer: text })),
  frameOf('proof', fc.record({ mac: bytesOf(32) })),
  frameOf('refusal', fc.record({ code: text, message: text, hint: text })),
)

export const snapshotFrame: Arbitrary<SnapshotFrame> = fc.oneof(
  frameOf('offer', fc.record({ group: natural, term: natural, from: natural })),
  frameOf(
    'request',
    fc.record({
      group: natural,
      from: natural,
      ranges: list(fc.record({ database: natural, pgno: uint32, index: natural })),
      restIndex: natural,
      newestIndex: natural,
      codecs: list(uint32),
      corrupt: list(fc.record({ database: natural, pageNumbers: list(uint32) })),
    }),
  ),
  frameOf(
    'begin',
    fc.record({
      metadata: fc.record({ index: natural, term: natural, confState }),
      state: bytes,
      pagesTotal: natural,
    }),
  ),
  frameOf(
    'pages',
    fc.record({
      database: natural,
      throughPgno: uint32,
      pageNumbers: list(uint32),
      changedIndexes: list(natural),
      absent: list(uint32),
      hashes: bytes,
      codec: uint32,
      data: bytes,
      checksum: uint32,
    }),
  ),
  frameOf('end', fc.record({ pagesSent: natural })),
  frameOf('response', fc.record({ accepted: flag, reason: text, newestIndex: natural })),
)

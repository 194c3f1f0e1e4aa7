import type {
  ClientRequest,
  ClientRequestBodies,
  ClientResponse,
  ClientResponseBodies,
  ExecuteBatch,
  Failure,
  QueryRequest,
  RecordedResult,
  Rows,
  Statement,
  StatementResult,
  WriteOperations,
  WriteRequest,
} from '@quorumlite/wire'
import { encodeWrite } from '@quorumlite/wire'
import * as fc from 'fast-check'
import type { Arbitrary } from 'fast-check'
import { accessChange, accessList } from './access.ts'
import { bytes, flag, list, natural, oneOf, text, uint32 } from './fields.ts'
import { fleetChange, principalsWithTokens } from './fleet.ts'
import {
  closeSession,
  confState,
  databaseState,
  joining,
  keepSessions,
  member,
  request,
  placed,
  roleRecords,
} from './log.ts'

const FEW = { maxKeys: 3, noNullPrototype: true }
const fraction = fc.double({ min: 0, noNaN: true })
const positionFields = { timelineId: bytes, index: natural }
const position = fc.record(positionFields)
const maybePosition = fc.option(position, { nil: undefined })
const parameters = fc.record({ cells: bytes, names: list(text) })
const statement: Arbitrary<Statement> = fc.record({ sql: text, parameters })
const consistency = fc.constantFrom('linearizable' as const, 'session' as const, 'stale' as const)
const role = fc.constantFrom('voter', 'standby', 'spare', 'auto')
const window = uint32.filter((chunks) => chunks > 0)
const setting = fc.option(fc.nat(), { nil: undefined })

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
    changeAccess: accessChange,
    changeFleet: fleetChange,
    putCommit: fc.record({ name: text, revision: natural, pages: bytes, isChecked: flag }),
    setSizeLimit: fc.record({ database: text, pagesMax: natural }),
    configureChanges: fc.record({
      database: text,
      settings: fc.option(
        fc.record({
          tables: list(text),
          keepMs: natural,
          keepBytes: natural,
          bytesMax: natural,
          automatic: fc.option(flag, { nil: undefined }),
        }),
        { nil: undefined },
      ),
      expected: fc.option(text, { nil: undefined }),
    }),
    trimChanges: fc.record({
      database: text,
      history: natural,
      number: natural,
      tag: natural,
      keepsRow: flag,
    }),
    storeCursor: fc.record({
      database: text,
      name: text,
      expected: fc.option(text, { nil: undefined }),
      value: fc.option(text, { nil: undefined }),
    }),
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
  timeoutMs: natural,
  body: oneOf<ClientRequestBodies>({
    openSession: fc.record({ ttlMs: natural }),
    fetchPages: fc.record({
      database: text,
      checksum: text,
      missed: uint32,
      prefetched: list(uint32),
    }),
    activity: fc.constant({}),
    cancelActivity: fc.record({ id: text }),
    statements: fc.record({ database: text, sort: text }),
    explainStatements: fc.record({ ids: list(natural) }),
    resetStatements: fc.record({ database: text }),
    tokenUses: fc.constant({}),
    checkTerm: fc.constant({}),
    beginPurge: fc.constant({}),
    purge: fc.record({ position }),
    purgeNode: fc.record({ index: natural }),
    keepSessions,
    closeSession,
    claimRequest: fc.record({ id: text, nonce: natural, database: text }),
    write,
    query: queryRequest,
    begin: fc.record({
      database: text,
      readOnly: flag,
      consistency,
      minimum: maybePosition,
      stalenessMaxMs: natural,
      durationMs: natural,
      isDefaultDuration: flag,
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
    listAccess: fc.constant({}),
    locate: fc.record({ database: text }),
    exportAccess: fc.record({ names: list(text) }),
    listDatabases: fc.constant({}),
    metrics: fc.constant({}),
    status: fc.record({
      withoutDatabases: flag,
      waitForLeaderMs: fc.nat(),
      unreachableLeaderId: natural,
    }),
    join: fc.oneof(fc.record(joining), fc.record({ ...joining, ...placed })),
    setPolicy: fc.record({ voters: setting, standbys: setting, replaceAfterMs: setting }),
    changeRole: fc.record({ nodeId: natural, role, force: flag }),
    removeNode: fc.record({ nodeId: natural, force: flag }),
    transferLeadership: fc.record({ nodeId: natural }),
    handOverVotes: fc.record({ nodeId: natural }),
    importChunk: fc.record(
      { upload: natural, offset: natural, data: bytes, database: text },
      { requiredKeys: ['upload', 'offset', 'data'] },
    ),
    waitFor: fc.record({ position }),
    export: fc.record({
      database: text,
      consistency,
      minimum: maybePosition,
      stalenessMaxMs: natural,
      window,
    }),
    commits: fc.record({ after: maybePosition, database: text, pages: flag, window }),
    pages: fc.record({
      database: text,
      consistency,
      minimum: maybePosition,
      stalenessMaxMs: natural,
      window,
      databases: list(natural),
      since: list(natural),
      sendsUnlisted: flag,
    }),
    reportArchive: fc.record({
      status: fc.constant(undefined),
      check: fc.option(fc.record({ name: text, error: text }), { nil: undefined }),
    }),
    reportForeignKeys: fc.record({ database: text, isOff: flag, isRepeated: flag }),
    replayAhead: fc.record({
      transaction: natural,
      predecessors: uint32,
      logs: bytes,
      offset: uint32,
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

const activityRecord = fc.record({
  id: text,
  kind: text,
  state: text,
  waitsFor: text,
  blockedBy: text,
  client: text,
  transaction: text,
  database: text,
  principal: text,
  tokenId: text,
  address: text,
  ageMs: natural,
  sql: text,
})

export const clientResponse: Arbitrary<ClientResponse> = fc.record({
  id: natural,
  body: oneOf<ClientResponseBodies>({
    failure,
    fetchedPages: fc.record({ checksum: text, pageNumbers: list(uint32), data: bytes }),
    sessionOpened: fc.record({ session: natural, ttlMs: natural, position }),
    done: fc.record({ position: maybePosition }),
    writeResult,
    rows,
    begun: fc.record({ transaction: natural, position: maybePosition, nodeId: natural }),
    transactionEnded: fc.record({ transaction: natural, failure }),
    access: accessList,
    accessExport: fc.record({ position, digests: list(text), ...principalsWithTokens }),
    activity: fc.record({ records: list(activityRecord), omitted: natural }),
    statements: fc.record({
      records: list(
        fc.record({
          id: natural,
          database: text,
          sql: text,
          calls: natural,
          totalMs: natural,
          maxMs: natural,
          rows: natural,
          errors: natural,
          writeLockMs: natural,
        }),
      ),
      sinceMs: natural,
    }),
    statementPlans: fc.record({ plans: list(fc.record({ steps: list(text) })) }),
    cancelOutcome: fc.record({ outcome: text }),
    term: fc.record({ term: natural, voters: list(natural) }),
    tokenUses: fc.record({ uses: list(fc.record({ id: text, atMs: natural, address: text })) }),
    importProgress: fc.record({ isReplicating: flag, pagesDone: natural, pagesTotal: natural }),
    purgeReport: fc.record({
      members: list(
        fc.record({ nodeId: natural, name: text, state: text, reason: text, needsLog: flag }),
      ),
    }),
    stepResult: bytes,
    resultPart: bytes,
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
      secretFingerprints: list(text),
      voterTarget: fc.nat(),
      ...roleRecords,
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
      clusterVersion: fc.constant({ current: 3, supported: 5, accepted: 4 }),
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
      }),
      memory: fc.record({
        wasmBytes: natural,
        wasmLimitBytes: natural,
        pageBytes: natural,
        freePageBytes: natural,
        pinnedBytes: natural,
        otherBytes: natural,
        growthBytes: natural,
        pageLimitBytes: natural,
        dirtyBytes: natural,
        misses: natural,
        evictions: natural,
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
    metrics: fc.record({
      metrics: fc.dictionary(
        text,
        fc.record({
          type: fc.constantFrom('counter', 'gauge', 'histogram'),
          help: text,
          bounds: list(fraction),
          samples: list(
            fc.record({
              labels: fc.dictionary(text, text, FEW),
              value: fraction,
              buckets: list(natural),
            }),
          ),
        }),
        FEW,
      ),
      slowStatements: list(
        fc.record({
          database: text,
          sql: text,
          plan: list(text),
          count: natural,
          totalMs: natural,
          maxMs: natural,
          lastAtMs: natural,
        }),
      ),
    }),
    commitsChunk: fc.record({
      records: list(
        fc.record({
          kind: text,
          index: natural,
          timeMs: natural,
          databaseId: natural,
          sequence: natural,
          name: text,
          data: bytes,
          database: fc.option(databaseState, { nil: undefined }),
          draftOf: natural,
          others: list(natural),
        }),
      ),
      position,
      isProgress: flag,
      timeMs: natural,
    }),
    pagesChunk: fc.record({
      catalog: bytes,
      catalogContinues: flag,
      runs: list(
        fc.record({
          database: natural,
          pageNumbers: list(uint32),
          hashes: bytes,
          data: bytes,
          holes: list(uint32),
          last: flag,
        }),
      ),
      last: flag,
      position,
      nodeId: natural,
    }),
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

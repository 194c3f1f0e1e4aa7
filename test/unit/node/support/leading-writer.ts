import {
  EntryType,
  NotLeaderError,
  ProposalDroppedError,
  type ConfState,
  type RawNode,
} from '@quorumlite/raft'
import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import {
  decodeRecordedResult,
  encodeEntryPayload,
  encodeRecordedResult,
  type EntryBody,
  type RequestKey,
} from '@quorumlite/wire'
import { DEFAULT_TIMING } from '../../../../packages/core/node/src/api/options.ts'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { MetricRegistry } from '../../../../packages/core/node/src/monitoring/metric-registry.ts'
import { ApplyQueue } from '../../../../packages/core/node/src/replica/apply/apply-queue.ts'
import { PageApplier } from '../../../../packages/core/node/src/replica/apply/page-applier.ts'
import { Proposals } from '../../../../packages/core/node/src/replica/raft/proposals.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import type { WriteOperation } from '../../../../packages/core/node/src/replica/writes/write-operation-types.ts'
import { WriteService } from '../../../../packages/core/node/src/replica/writes/write-service.ts'
import { WriterEpochs } from '../../../../packages/core/node/src/replica/writes/writer-epochs.ts'
import { createWrites } from '../../../../packages/core/node/src/replica/writes/create-writes.ts'
import type { Port } from '../../../../packages/core/runtime/src/port.ts'
import { PublishedIndex } from '../../../../packages/core/sql/src/client/published-index.ts'
import { SqlClient } from '../../../../packages/core/sql/src/client/sql-client.ts'
import type { SqlCommand, SqlReport } from '../../../../packages/core/sql/src/protocol/messages.ts'
// Internal to the package.

// The writes of a leader. The test appends to the log and answers the requests to the SQL worker.

const CONF: ConfState = {
  voters: [1],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}
export const OK = encodeRecordedResult({ kind: 'ok', value: { results: [] } })

export interface SqlRequest {
  readonly command: { readonly kind: string }
  readonly answer: (report: object) => void
}

export let clock: VirtualClock
export let state: StateMachine
let published: PublishedIndex
export let proposals: Proposals
export let writes: WriteService
/** The entries that the Raft node accepted. */
export let log: { index: number; term: number; data: Uint8Array }[]
export let role: 'leader' | 'follower' | 'full'
export let term: number
export let applied: number
export let sent: { kind: string; [field: string]: unknown }[]
export let requests: SqlRequest[]
let pages: PageApplier
let deliver: (batch: readonly SqlReport[]) => void
export let session: number
/** The replication to node 2, as the test sets it. */
export let follower: { id: number; match: number; state: string; isConnected: boolean }
export const checkpointer = { metrics: { checkpoints: 0 } }
export let diskSpace: { isLow: boolean; freeBytes: number | undefined; reserveBytes: number }

/** Starts a leader that accepts writes, with a session and a database. For beforeEach. */
export function beginLeading(): void {
  clock = createVirtualClock()
  state = new StateMachine(new Uint8Array(16).fill(1), new Uint8Array(16).fill(2))
  published = new PublishedIndex(0)
  log = []
  role = 'leader'
  term = 1
  applied = 0
  sent = []
  requests = []
  follower = { id: 2, match: 0, state: 'replicate', isConnected: false }
  diskSpace = { isLow: false, freeBytes: undefined, reserveBytes: 0 }
  const raft = {
    status: () => ({ peers: [follower] }),
    get lastIndex() {
      return log.length
    },
    id: 1,
    leader: 2,
    get term() {
      return term
    },
    get role() {
      return role === 'follower' ? 'follower' : 'leader'
    },
    propose: (data: Uint8Array) => {
      if (role === 'follower') throw new NotLeaderError(2)
      if (role === 'full') throw new ProposalDroppedError('uncommitted' as never)
      log.push({ index: log.length + 1, term, data })
      return log.length
    },
  } as unknown as RawNode
  state.members.put({
    nodeId: 2,
    peerId: 'peer',
    storageId: 'storage',
    addresses: [],
    name: '',
    staysLearner: false,
    entry: '',
    provisional: false,
  })
  proposals = new Proposals(raft, () => undefined)
  const sql = new SqlClient(fakeWorker(), clock)
  const storage = { entries: (index: number) => [log[index - 1]!] }
  const small = { fragmentsInFlightMax: 2, pendingWritesMax: 4, pendingBytesMax: 1_000 }
  const limits = {
    ...DEFAULT_NODE_LIMITS,
    ...small,
    trailingEntries: 6,
    pageMemoryBytes: 100 * 4096,
  }
  const epochs = new WriterEpochs()
  const queue = new ApplyQueue(sql, storage as never, limits)
  pages = new PageApplier({ state, sql, queue, proposals, epochs })
  const context = {
    clock,
    limits,
    timing: DEFAULT_TIMING,
    metrics: new MetricRegistry(),
    onFailure,
  }
  const network = {
    isConnected: () => follower.isConnected,
    openStream: () => Promise.reject(new Error('no answer')),
  }
  writes = createWrites(context, {
    raft,
    state,
    sql,
    published,
    proposals,
    epochs,
    diskSpace,
    network: network as never,
    checkpointer,
    writeRefusal: () => undefined,
    wake: () => undefined,
    blank: {
      kind: 'started',
      signals: new SharedArrayBuffer(0),
      sqliteVersion: '',
      blankPage1: new Uint8Array(4096),
      blankChecksum: '0'.repeat(16),
    },
  })
  foreign({ kind: 'openSession', value: { ttlMs: 60_000, peer: 'client', replacesUnused: false } })
  session = applied
  foreign({
    kind: 'createDatabase',
    value: {
      name: 'main',
      page1: new Uint8Array(4096),
      checksum: new Uint8Array(8),
      request: { session: 0, sequenceNumber: 0, lowWatermark: 0 },
      ifNotExists: true,
    },
  })
  writes.beginTerm(term)
  sent = []
}

function onFailure(cause: unknown): never {
  throw cause
}

function fakeWorker(): Port<SqlCommand, SqlReport> {
  return {
    post: (command) => {
      // It changes no database. The tests of log positions cover it.
      if (command.kind === 'beginEntry') return
      if (!('requestId' in command)) return void sent.push({ ...command })
      const { requestId } = command
      const answer = (message: object): void => report({ requestId, ...message })
      if (command.kind === 'measureMemory') answer({ kind: 'memory', growthBytes: Infinity })
      else requests.push({ command, answer })
    },
    onBatch: (listener) => (deliver = listener),
    onClosed: () => undefined,
    close: () => undefined,
  }
}

/** Delivers a message of the SQL worker. */
export function report(message: object): void {
  deliver([message as SqlReport])
}

export function setRole(next: typeof role): void {
  role = next
}

export function enterTerm(next: number): void {
  term = next
}

export function clearSent(): void {
  sent = []
}

export function clearRequests(): void {
  requests = []
}

/** Appends and applies an entry that this node did not propose. */
export function foreign(body: EntryBody, entryTerm = term): void {
  log.push({
    index: log.length + 1,
    term: entryTerm,
    data: encodeEntryPayload({ logClockMs: 0, body }),
  })
  applyAll()
}

/** Applies all entries of the log. */
export function applyAll(): void {
  while (applied < log.length) {
    const entry = { ...log[applied]!, type: EntryType.normal }
    const result = state.apply(entry, () => CONF)
    pages.apply(entry, result)
    applied++
  }
}

export function publish(): void {
  published.advance(applied)
}

export function key(number: number, over: Partial<RequestKey> = {}): RequestKey {
  return { session, sequenceNumber: number, lowWatermark: 0, ...over }
}

export interface Answers {
  readonly list: string[]
}

/** One INSERT, which the fake SQL worker does not read. */
export function insertInto(database: string): WriteOperation {
  return { kind: 'execute', writes: { database, count: 1, statements: new Uint8Array(0) } }
}

export function submit(number: number, operation: WriteOperation = insertInto('main')): Answers {
  const list: string[] = []
  writes.submit(key(number), operation, (outcome) => {
    list.push(
      outcome.kind === 'failure' ? outcome.error.code : decodeRecordedResult(outcome.result).kind,
    )
  })
  return { list }
}

/** Page records with only a page count in their header. */
export function pageRecords(bytes = 40): Uint8Array {
  const encoded = new Uint8Array(bytes)
  encoded[0] = 1
  encoded[4] = 2
  return encoded
}

/** Answers the nth request to the SQL worker with `executed`. */
export function executed(nth: number, over: object = {}): void {
  requests[nth]!.answer({
    kind: 'executed',
    database: 1,
    epoch: 0,
    term,
    speculation: nth + 1,
    pages: pageRecords(),
    isFragmented: false,
    result: OK,
    others: [],
    ...over,
  })
}

export const kinds = (): string[] => sent.map(({ kind }) => kind)

/** A commit of the session, as another leader would have made it. */
export function foreignCommit(baseSequence: number, number = 100): EntryBody {
  const value = {
    database: 1,
    term,
    request: key(number),
    result: OK,
    baseSequence,
    pages: pageRecords(),
    fragments: 0,
    commitId: 0,
    count: 0,
  }
  return { kind: 'commit', value }
}

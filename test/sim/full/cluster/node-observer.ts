// Observes Raft messages, roles, logs and write requests of all nodes. Counts what happened and checks invariants. It does not
// change what the nodes do.

import type { InlineNode } from '@quorumlite/node'
import {
  EntryType,
  type MessageType,
  MessageType as Types,
  type RawNode,
  type Ready,
} from '@quorumlite/raft'
import type { Engine } from '@quorumlite/sqlite'
import type { ReplicaStorage, NodeStorage } from '@quorumlite/storage'
import type { SimulatedDisk } from '@quorumlite/testing'
import type { ClusterObserver } from '../../../support/inline-cluster.ts'
import { messageName } from '../../core/format.ts'
import type { Coverage } from '../../coverage.ts'
import { type BlockChecker, checkBlocks } from '../checks/block-checker.ts'
import { DurabilityChecker } from '../checks/durability-checker.ts'
import { PageMemoryChecker } from '../checks/page-memory-checker.ts'
import { checkRecordedResult, outcomesOf } from '../checks/recorded-results.ts'
import { observeSnapshots } from './snapshot-observer.ts'

type Replica = InlineNode['server']['replica']

/** A running node, and its state when it was last observed. */
interface ObservedNode {
  readonly replica: Replica
  readonly memory: PageMemoryChecker
  appliedTerm: number
  /** First index of the incomplete fragmented commit; Infinity if there is none. */
  fragmentsFrom: number
  checkpointIndex: number
  firstIndex: number
}

/** Events in Raft after which a crash is most likely to reveal a bug. */
export type RaftEvent = 'commit' | 'configuration' | 'conflict' | 'election' | 'install' | 'vote'

export interface NodeObserverOptions {
  readonly coverage: Coverage
  readonly nowMs: () => number
  /** Highest rate of a machine's clock: 1.1 gains six minutes in an hour. */
  readonly rateMax: number
}

export class NodeObserver implements ClusterObserver {
  readonly #options: NodeObserverOptions
  readonly #coverage: Coverage
  readonly #nodes: ObservedNode[] = []
  readonly #logs: ReplicaStorage[] = []
  readonly #engines: Engine[] = []
  readonly #blocks: BlockChecker[] = []
  readonly #durability = new DurabilityChecker()
  readonly #violations: string[] = []
  /** Transfers that ended because of wrong pages. The next one brings all pages, which would hide the cause. */
  readonly corruptSnapshots: { readonly machine: number; readonly message: string }[] = []
  /** Called when a node begins to send a snapshot. */
  onSnapshot: (machine: number) => void = () => undefined
  onRaftEvent: (machine: number, event: RaftEvent) => void = () => undefined

  constructor(options: NodeObserverOptions) {
    this.#options = options
    this.#coverage = options.coverage
  }

  get violations(): readonly string[] {
    return [...this.#violations, ...this.#durability.violations]
  }

  onDisk(machine: number, disk: SimulatedDisk): void {
    this.#blocks[machine] = checkBlocks(disk, this.#coverage, (what) =>
      this.#violations.push(`machine ${machine}: ${what}`),
    )
  }

  /** The machine has to run. */
  requestCollection(machine: number): void {
    this.#logs[machine]!.requestCollection()
  }

  onStorage(machine: number, storage: NodeStorage, engine: Engine): void {
    this.#durability.onStorage(storage)
    this.#logs[machine] = storage.replica
    this.#engines[machine] = engine
    this.#blocks[machine]!.observeProcess(storage.replica, engine)
  }

  onTransport(machine: number, transport: Parameters<ClusterObserver['onTransport']>[1]): void {
    observeSnapshots(transport, this.#coverage, {
      isCommitIncomplete: () => {
        const state = this.#nodes[machine]?.replica.state
        return state !== undefined && !state.isAtCommitBoundary
      },
      onBegin: () => this.onSnapshot(machine),
      onCorrupt: (message) => this.corruptSnapshots.push({ machine, message }),
    })
  }

  onNode(machine: number, { server: { replica } }: InlineNode): void {
    const { raft } = replica
    const { checkpointIndex, firstIndex } = replica.status()
    this.#nodes[machine] = {
      replica,
      memory: new PageMemoryChecker(replica, this.#engines[machine]!, this.#coverage, (what) =>
        this.#violations.push(`machine ${machine}: ${what}`),
      ),
      appliedTerm: replica.state.appliedTerm,
      fragmentsFrom: replica.state.fragments.firstIndex,
      checkpointIndex,
      firstIndex,
    }
    replica.sql.on('writeMoved', () => this.#coverage.count('write in a thread'))
    if (checkpointIndex > 0) this.#coverage.count('start from a checkpoint')
    if (raft.lastIndex > checkpointIndex) this.#coverage.count('start with a log to replay')
    // The log may have been truncated before this object observed the node.
    this.#durability.onTruncate(raft.id, raft.term, raft.lastIndex)
    this.#observeMessages(raft)
    this.#observeReady(machine, raft)
    this.#observeRequests(replica)
    this.#observeDrafts(machine, replica)
    this.#observeDatabaseIds(machine, replica)
  }

  /** The applied index of this machine has changed. */
  onApplied(machine: number): void {
    const node = this.#nodes[machine]
    if (!node) return
    const { fragments, appliedTerm, logClockMs } = node.replica.state
    const { firstIndex } = fragments
    this.#checkLogClock(logClockMs)
    this.#checkFirstEntry(machine)
    if (firstIndex !== node.fragmentsFrom) {
      const isLaterTerm = appliedTerm !== node.appliedTerm
      if (node.fragmentsFrom !== Infinity) {
        this.#coverage.count(`fragmented commit ${isLaterTerm ? 'discarded' : 'completed'}`)
      }
      if (firstIndex !== Infinity) this.#coverage.count('fragmented commit begun')
    }
    node.fragmentsFrom = firstIndex
    node.appliedTerm = appliedTerm
  }

  /** Counts changes that nodes do not report. Called regularly, with the machines that run. */
  pollStatus(running: readonly number[]): void {
    for (const machine of running) {
      const node = this.#nodes[machine]
      if (!node) continue
      node.memory.poll()
      const { checkpointIndex, firstIndex, storage, confState } = node.replica.status()
      if (checkpointIndex > node.checkpointIndex) this.#coverage.count('checkpoint')
      if (firstIndex > node.firstIndex) this.#coverage.count('log trimmed')
      if (storage.checkpointRunning) this.#coverage.count('checkpoint running')
      if (confState.learners.length > 0) this.#coverage.count('learner')
      node.checkpointIndex = checkpointIndex
      node.firstIndex = firstIndex
    }
  }

  /** Terms never decrease along a log, also where a snapshot has replaced its beginning. */
  #checkFirstEntry(machine: number): void {
    const log = this.#logs[machine]
    if (!log) return
    const first = log.firstIndex()
    if (log.lastIndex() < first || log.term(first) >= log.term(first - 1)) return
    this.#violations.push(
      `the log of machine ${machine} begins with entry ${first} of term ${log.term(first)}, after one of term ${log.term(first - 1)}`,
    )
  }

  /** The log clock adds up the time that leaders measured, so it cannot be ahead of the fastest clock. */
  #checkLogClock(logClockMs: number): void {
    const limitMs = this.#options.nowMs() * this.#options.rateMax
    if (logClockMs <= limitMs) return
    this.#violations.push(`the log clock is at ${logClockMs} after ${limitMs.toFixed(0)} ms`)
  }

  #observeMessages(raft: RawNode): void {
    const step = raft.step.bind(raft)
    raft.step = (message) => {
      this.#durability.onMessage(message)
      const outcome = step(message)
      this.#coverage.count(outcome === 'accepted' ? RECEIVED[message.type]! : `message ${outcome}`)
      return outcome
    }
  }

  #observeReady(machine: number, raft: RawNode): void {
    const coverage = this.#coverage
    const takeReady = raft.ready.bind(raft)
    let { role, lastIndex } = raft
    raft.ready = () => {
      const ready = takeReady()
      const { messages, messagesAfterAppend, entries, snapshot, softState } = ready
      for (const { type } of messages) coverage.count(SENT[type]!)
      for (const { type } of messagesAfterAppend) coverage.count(SENT[type]!)
      const events = raftEventsOf(ready, raft, role)
      if (snapshot) {
        coverage.count('snapshot installed')
        if (snapshot.metadata.index < lastIndex) coverage.count('snapshot into a longer log')
        lastIndex = snapshot.metadata.index
        this.#durability.onTruncate(raft.id, raft.term, lastIndex)
      }
      const first = entries[0]
      if (first) {
        if (first.index <= lastIndex) {
          coverage.count('log truncated by a conflict')
          events.push('conflict')
          this.#durability.onTruncate(raft.id, raft.term, first.index - 1)
        }
        lastIndex = entries.at(-1)!.index
      }
      if (softState && softState.role !== role) {
        coverage.count(`${role} becomes ${softState.role}`)
        ;({ role } = softState)
      }
      coverage.count('read confirmed', ready.readStates.length)
      coverage.count('read dropped', ready.droppedReads.length)
      for (const { type, index } of ready.committedEntries)
        if (type === EntryType.confChange) this.#durability.onConfigurationApplied(raft.id, index)
      for (const event of events) this.onRaftEvent(machine, event)
      return ready
    }
  }

  /** No draft outlives its term or its target: it would keep its pages for ever. */
  #observeDrafts(machine: number, { state }: Replica): void {
    const apply = state.apply.bind(state)
    state.apply = (entry, ...rest) => {
      const isLaterTerm = entry.term !== state.appliedTerm
      if (isLaterTerm && state.databases.stored().length > state.databases.size)
        this.#coverage.count('draft dropped by a later term')
      const result = apply(entry, ...rest)
      if (result.kind === 'adopted') this.#coverage.count('draft adopted')
      if (!isLaterTerm && result.kind !== 'dropped') return result
      for (const { id, target } of state.databases.encodeDrafts().drafts) {
        if (isLaterTerm || !state.databases.get(target))
          this.#violations.push(`machine ${machine} keeps draft ${id} after entry ${entry.index}`)
      }
      return result
    }
  }

  /** The id of a dropped database never returns, because reads and checkpoints may still refer to it. */
  #observeDatabaseIds(machine: number, { state }: Replica): void {
    const apply = state.apply.bind(state)
    const droppedAt = new Map<number, number>()
    state.apply = (entry, ...rest) => {
      const result = apply(entry, ...rest)
      if (result.kind === 'dropped') droppedAt.set(result.database.id, entry.index)
      for (const [id, index] of droppedAt) {
        if (entry.index > index && state.databases.get(id))
          this.#violations.push(
            `machine ${machine} has database ${id} again after entry ${entry.index}`,
          )
      }
      return result
    }
  }

  #observeRequests(replica: Replica): void {
    const { writes } = replica
    const submit = writes.submit.bind(writes)
    let last = { index: 0, sequenceNumber: 0 }
    writes.submit = (key, operation, respond) => {
      const { kind } = replica.state.sessions.lookup(key.session, key.sequenceNumber)
      let isAnswered = false
      const isRun = submit(key, operation, (outcome, position) => {
        isAnswered = true
        if (outcome.kind === 'recorded') {
          const { index } = outcome
          const isShared = index === last.index && key.sequenceNumber !== last.sequenceNumber
          if (isShared) this.#coverage.count('request shared its entry')
          last = { index, sequenceNumber: key.sequenceNumber }
        }
        for (const each of outcomesOf(key, operation, outcome, position)) {
          const violation = checkRecordedResult(replica, each.key, each.outcome)
          if (violation) this.#violations.push(violation)
        }
        respond(outcome, position)
      })
      if (kind === 'completed') this.#coverage.count('request answered from its session')
      else if (kind === 'belowWatermark') this.#coverage.count('request below the low watermark')
      else if (kind === 'unknownSession') this.#coverage.count('request of an unknown session')
      else if (!isRun && !isAnswered) this.#coverage.count('request joined one in flight')
      return isRun
    }
  }
}

/** `role` is the node's role before this Ready. */
function raftEventsOf(ready: Ready, raft: RawNode, role: string): RaftEvent[] {
  const { committedEntries, messagesAfterAppend, snapshot, softState } = ready
  const events: RaftEvent[] = []
  if (softState?.role === 'leader' && role !== 'leader') events.push('election')
  if (raft.role === 'leader' && committedEntries.length > 0) events.push('commit')
  if (committedEntries.some(({ type }) => type === EntryType.confChange))
    events.push('configuration')
  if (messagesAfterAppend.some(({ type, reject }) => type === Types.voteResponse && !reject))
    events.push('vote')
  if (snapshot) events.push('install')
  return events
}

/** Counter names by message type, built once. */
const SENT = namesOf('sent')
const RECEIVED = namesOf('received')

function namesOf(what: string): readonly string[] {
  const length = Math.max(...Object.values(Types)) + 1
  return Array.from({ length }, (_, type) => `${what} ${messageName(type as MessageType)}`)
}

/** Without `transferLeader`, which nodes never send: a transfer is requested from the leader directly. */
const MESSAGE_COUNTERS = Object.values(Types).flatMap((type) =>
  type === Types.transferLeader ? [] : [SENT[type]!, RECEIVED[type]!],
)

export const OBSERVER_COUNTERS: readonly string[] = [
  ...MESSAGE_COUNTERS,
  'candidate becomes follower',
  'candidate becomes leader',
  'checkpoint',
  'checkpoint running',
  'collection deleted blocks',
  'collection met an old root of a read',
  'draft adopted',
  'draft dropped by a later term',
  'follower becomes candidate',
  'follower becomes preCandidate',
  'fragmented commit begun',
  'fragmented commit completed',
  'fragmented commit discarded',
  'leader becomes follower',
  'learner',
  'log trimmed',
  'log truncated by a conflict',
  'preCandidate becomes candidate',
  'preCandidate becomes follower',
  'read confirmed',
  'read dropped',
  'request answered from its session',
  'request below the low watermark',
  'request joined one in flight',
  'request shared its entry',
  'snapshot installed',
  'start from a checkpoint',
  'start with a log to replay',
  'write in a thread',
]

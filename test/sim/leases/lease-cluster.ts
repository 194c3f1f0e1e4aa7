// The machines and the network of the layer `leases`. Unit tests use it too, with scripted faults.

import { type ConfChange, type Message, RaftError } from '@quorumlite/raft'
import { createSeededRandom } from '@quorumlite/runtime'
import type { VirtualClock } from '@quorumlite/testing'
import { encodeRaftFrame, type RaftFrame } from '@quorumlite/wire'
import { Coverage } from '../coverage.ts'
import { MachineClock } from '../full/cluster/machine-clock.ts'
import { type ChangeName, encodeChange, History } from './history.ts'
import { LeaseNode, type LeaseNodeOptions } from './lease-node.ts'
import { MemoryStorage } from '../core/memory-storage.ts'

export interface LeaseClusterOptions {
  readonly seed: number
  readonly clock: VirtualClock
  readonly voters: number
  /** Further machines, which are no members until a change adds them. */
  readonly others: number
  readonly isSticky: boolean
  readonly rateOf: (id: number) => number
  readonly hostOffsetMs: () => number
  readonly modeOf?: (id: number) => LeaseNodeOptions['mode']
  readonly delayMs: (id: number, what: Parameters<LeaseNodeOptions['delayMs']>[0]) => number
  /** Returns the delay of each copy of a frame that arrives: none if it is lost. */
  readonly route: (from: number, to: number, frame: RaftFrame) => readonly number[]
}

const FIRST_INDEX = 1

export class LeaseCluster {
  readonly clock: VirtualClock
  readonly history = new History()
  readonly coverage = new Coverage()
  readonly ids: readonly number[]
  readonly #options: LeaseClusterOptions
  readonly #random
  readonly #disks = new Map<number, MemoryStorage>()
  readonly #nodes = new Map<number, LeaseNode>()

  constructor(options: LeaseClusterOptions) {
    this.#options = options
    this.clock = options.clock
    this.#random = createSeededRandom(options.seed)
    this.ids = Array.from({ length: options.voters + options.others }, (_, i) => i + 1)
    const voters = this.ids.slice(0, options.voters)
    const confState = {
      voters,
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    }
    for (const id of this.ids) {
      const storage = new MemoryStorage()
      if (voters.includes(id)) {
        storage.applySnapshot({ metadata: { index: FIRST_INDEX, term: 1, confState } })
        storage.setHardState({ term: 1, vote: 0, commit: FIRST_INDEX })
      }
      this.#disks.set(id, storage)
      this.#start(id)
    }
  }

  node(id: number): LeaseNode {
    return this.#nodes.get(id)!
  }

  /** The nodes that take themselves for the leader. */
  get leaders(): LeaseNode[] {
    return [...this.#nodes.values()].filter(({ raft }) => raft.role === 'leader')
  }

  restart(id: number, isGraceful: boolean): void {
    this.node(id).stop(isGraceful)
    this.#start(id)
  }

  /** Runs `action` in the replica worker of a node, as soon as that is not paused. */
  inReplica(id: number, action: (node: LeaseNode) => void): void {
    const node = this.node(id)
    node.clock.setImmediate(() => {
      try {
        action(node)
      } catch (error) {
        if (!(error instanceof RaftError)) throw error
      }
      node.loop.wake()
    })
  }

  propose(id: number, change: ChangeName): void {
    this.inReplica(id, ({ raft }) => raft.propose(encodeChange(change)))
  }

  changeMembers(id: number, ...changes: ConfChange['changes']): void {
    this.inReplica(id, ({ raft }) => {
      raft.proposeConfChange({ transition: 0, changes, context: new Uint8Array(0) })
      this.coverage.count('change of members')
    })
  }

  /** Lets a node campaign, and the others vote, as if they had noticed that the leader has failed. */
  elect(id: number): void {
    for (const each of this.ids) this.inReplica(each, ({ raft }) => raft.forgetLeader())
    this.inReplica(id, ({ raft }) => raft.campaign())
  }

  send(from: number, to: number, frame: RaftFrame): void {
    const delays = this.#options.route(from, to, frame)
    if (delays.length === 0) return
    if (frame.lease) this.coverage.count(`lease ${frame.lease.kind}`)
    const bytes = encodeRaftFrame(frame)
    for (const delayMs of delays)
      this.clock.setTimer(delayMs, () =>
        this.#deliver(to, (node) => node.messages.onFrame(from, bytes)),
      )
  }

  #deliver(to: number, receive: (node: LeaseNode) => void): void {
    const node = this.node(to)
    if (node.clock.isPaused) this.inReplica(to, receive)
    else receive(node)
  }

  #sendSnapshot(message: Message): void {
    const { from, to } = message
    const [delayMs] = this.#options.route(from, to, { messages: [message] })
    this.clock.setTimer(delayMs ?? 50, () => {
      const outcome = delayMs === undefined ? 'failed' : 'finished'
      if (outcome === 'finished') this.inReplica(to, ({ raft }) => raft.step(message))
      this.inReplica(from, ({ raft }) => raft.reportSnapshot(to, outcome))
      this.coverage.count(`snapshot ${outcome}`)
    })
  }

  #start(id: number): void {
    const { isSticky, rateOf, hostOffsetMs, delayMs } = this.#options
    const node = new LeaseNode({
      id,
      storage: this.#disks.get(id)!,
      clock: new MachineClock(this.clock, rateOf(id)),
      hostTimers: this.clock,
      hostOffsetMs: hostOffsetMs(),
      mode: this.#options.modeOf?.(id),
      random: this.#random,
      history: this.history,
      isSticky,
      delayMs: (what) => delayMs(id, what),
      send: (to, frame) => this.send(id, to, frame),
      sendSnapshot: (message) => this.#sendSnapshot(message),
    })
    this.#nodes.set(id, node)
  }
}

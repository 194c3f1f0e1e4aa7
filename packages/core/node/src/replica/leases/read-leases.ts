import assert from 'node:assert'
import { type Message, MessageType } from '@quorumlite/raft'
import { LEASE_GUARD_MS, type LeaseMessage, type RaftFrame } from '@quorumlite/wire'
import type { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import { LeaseGrantor, type LeaseGrantorOptions } from './lease-grantor.ts'
import { LeaseHolder, type LeaseHolderOptions } from './lease-holder.ts'

export interface ReadLeasesOptions extends LeaseHolderOptions, LeaseGrantorOptions {
  readonly readIndexes: Pick<ReadIndexBatcher, 'enqueue' | 'hurry'>
}

/**
 * Connects both sides of read leases with the Ready loop and the peers. A node with a lease answers
 * linearizable reads without asking the leader. The README of this package has the rules.
 */
export class ReadLeases {
  readonly holder: LeaseHolder
  readonly grantor: LeaseGrantor
  readonly #options: ReadLeasesOptions

  constructor(options: ReadLeasesOptions) {
    this.#options = options
    const { raft, shared, registry, readIndexes, clock, random, wake } = options
    const { trustsClocks, mayRequest, mayHold } = options
    // The leader gets its own lease by the same steps as the others.
    const send = (to: number, message: LeaseMessage): void =>
      to === raft.id ? this.#receive(to, message) : options.send(to, message)
    this.holder = new LeaseHolder({ raft, shared, clock, random, trustsClocks, mayRequest, send })
    this.grantor = new LeaseGrantor({ raft, registry, readIndexes, clock, mayHold, send, wake })
  }

  tick(): void {
    this.grantor.tick()
    this.holder.tick()
  }

  /**
   * Confirms reads of the host thread. `done` gets a read index that the required indexes cover, or
   * 0 if no majority has responded.
   */
  confirm(done: (index: number) => void): void {
    const { readIndexes, wake } = this.#options
    const onConfirmed = (index: number): void => {
      this.holder.cover(index)
      done(index)
    }
    this.holder.requestNow()
    readIndexes.enqueue(onConfirmed, () => done(0))
    // The host thread has collected the reads of a turn already, and may be blocked.
    readIndexes.hurry()
    wake()
  }

  /** Has to be called before anything of a Ready is sent or applied. */
  beforeReady(): void {
    this.holder.dropIfOutdated()
    this.holder.noteEntries(this.#options.raft.commit)
  }

  /** Has to be called just before messages are sent. Returns the `leaseGuardMs` of their frame. */
  beforeSend(messages: readonly Message[]): number {
    const { raft, registry } = this.#options
    let guardMs = 0
    for (const { type, term, reject, index } of messages) {
      if (type === MessageType.appendResponse || type === MessageType.heartbeatResponse)
        assert(!this.holder.holdsBefore(term), 'a lease ends before a later leader gets a response')
      if (type === MessageType.appendResponse && !reject && term === raft.term)
        this.holder.noteEntries(index)
      // The quorum that confirms a lease has a member in common with each later quorum of voters.
      // That member passes the time on to the next leader.
      else if (type === MessageType.heartbeat && this.grantor.isConfirming) guardMs = LEASE_GUARD_MS
      else if (type === MessageType.voteResponse) guardMs = Math.max(guardMs, registry.guardMs)
    }
    return Math.ceil(guardMs)
  }

  /** Has to be called before the Raft node gets the messages of the frame. */
  onFrame(from: number, { messages, leaseGuardMs, lease }: RaftFrame): void {
    const { raft, registry } = this.#options
    // The heartbeats of a deposed leader confirm nothing, and should not delay its successor.
    if (leaseGuardMs && messages.some(({ term }) => term >= raft.term))
      registry.extendGuard(leaseGuardMs)
    if (lease) this.#receive(from, lease)
  }

  /** Returns the lease, so that writes need not wait for its end. */
  stop(): void {
    this.grantor.stop()
    this.holder.giveBack(this.#options.raft.leader)
  }

  #receive(from: number, { kind, value }: LeaseMessage): void {
    switch (kind) {
      case 'request':
        return this.grantor.onRequest(from, value.term, value.request)
      case 'grant':
        return this.holder.onGrant(value.request, value.index)
      case 'recall':
        return this.holder.giveBack(from)
      case 'release':
        return this.grantor.onRelease(from, value.firstRequest, value.lastRequest)
    }
  }
}

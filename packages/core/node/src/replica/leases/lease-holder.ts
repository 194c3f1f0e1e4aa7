import assert from 'node:assert'
import type { RawNode } from '@quorumlite/raft'
import type { Clock, Random } from '@quorumlite/runtime'
import { LEASE_MS, type LeaseMessage } from '@quorumlite/wire'
import { decodePayload } from '../state-machine/state-machine.ts'
import type { LeaseEnd, SharedLease } from './shared-lease.ts'

export interface LeaseHolderOptions {
  readonly raft: RawNode
  readonly shared: SharedLease
  readonly clock: Clock
  readonly random: Random
  /** Whether reads may rely on the lease without a confirmation, as with `readLeases: true`. */
  readonly trustsClocks: boolean
  /** Whether this node may ask for a lease now. It has to be able to keep up with the log. */
  readonly mayRequest: () => boolean
  readonly send: (to: number, message: LeaseMessage) => void
}

/** A node keeps renewing its lease for this long after a linearizable read. */
const DEMAND_MS = 2_000

/**
 * Gets a read lease for this node while it has linearizable reads, and keeps the required indexes
 * up to date for as long as it holds one.
 */
export class LeaseHolder {
  readonly #options: LeaseHolderOptions
  /** Random, so that a delayed grant or return from before a restart cannot match a new request. */
  readonly #firstRequest: number
  #nextRequest: number
  /** The requests that may still be granted, with the end of the lease that each would give. */
  readonly #requests = new Map<number, LeaseEnd>()
  /** The term of the lease and of the requests. */
  #term = 0
  /** Undefined without a lease. It stays set after the lease has expired, until the next tick. */
  #end: LeaseEnd | undefined
  /** The required indexes cover the log up to this index. */
  #notedIndex = 0
  /** The highest read index that was confirmed for the host thread. */
  #confirmedIndex = 0
  #demandEndMs = -Infinity
  #lastHostReadMs = 0
  /** A lower bound on the offset that converts this thread's clock to the host thread's clock. */
  #hostOffsetMs = -Infinity

  constructor(options: LeaseHolderOptions) {
    this.#options = options
    this.#firstRequest = Math.floor(options.random.next() * 2 ** 51)
    this.#nextRequest = this.#firstRequest
  }

  get isValid(): boolean {
    return this.#end !== undefined && !this.#hasPassed(this.#end)
  }

  /** Whether this node still has a lease, or may be granted one, from a term before `term`. */
  holdsBefore(term: number): boolean {
    return this.#term < term && (this.#end !== undefined || this.#requests.size > 0)
  }

  /**
   * Returns the index at which a linearizable read of the replica may run. Undefined if the leader
   * has to confirm the read. That is also so if the read would have to wait for an entry that is not
   * committed, since that may take as long, or never happen.
   */
  readIndex(distrustsClocks = false): number | undefined {
    const { raft, shared, clock, trustsClocks } = this.#options
    // Each read of this thread follows an outside event, before which the machine may have been paused.
    if ((distrustsClocks || !trustsClocks) && !raft.leadsAlone) return undefined
    this.#demandEndMs = clock.nowMs() + DEMAND_MS
    if (!this.isValid) return undefined
    const index = shared.required.ofNode
    return index <= raft.commit ? index : undefined
  }

  /** Requests a lease before the next tick, if this node neither has nor expects one. */
  requestNow(): void {
    if (!this.#end && this.#requests.size === 0) this.tick()
  }

  /**
   * Makes the required indexes cover a confirmed read index from now on. After a pause, a lease that
   * still seems valid has missed entries.
   */
  cover(index: number): void {
    const { raft, shared } = this.#options
    this.#confirmedIndex = Math.max(this.#confirmedIndex, index)
    // Only committed entries are known to be the leader's, and tell which tables have changed.
    if (this.#end && index <= raft.commit) this.noteEntries(index)
    else shared.required.raiseCommon(index)
  }

  tick(): void {
    const { raft, clock, mayRequest, send } = this.#options
    this.dropIfOutdated()
    this.#observeHost()
    if (this.#end && !this.isValid) this.#endLease()
    for (const [request, end] of this.#requests)
      if (this.#hasPassed(end)) this.#requests.delete(request)
    if (clock.nowMs() >= this.#demandEndMs || raft.leader === 0 || !mayRequest()) return
    // Until an entry of this term is committed, the log may end with entries that never will be.
    // Reads would wait for them in vain.
    if (!raft.hasCommittedInTerm) return
    const request = this.#nextRequest++
    // The lease counts from now, because the grant may be delayed for any time.
    this.#requests.set(request, { ms: clock.nowMs() + LEASE_MS, wallMs: clock.wallMs() + LEASE_MS })
    send(raft.leader, { kind: 'request', value: { term: raft.term, request } })
  }

  /** `index` is a commit index that the leader has taken after it has registered the request. */
  onGrant(request: number, index: number): void {
    const { raft, shared } = this.#options
    this.dropIfOutdated()
    const end = this.#requests.get(request)
    if (!end) return
    for (const open of this.#requests.keys()) if (open <= request) this.#requests.delete(open)
    if (!this.#end) {
      // Acknowledgements from before the lease still let the leader commit, and were not noted.
      this.#notedIndex = raft.role === 'leader' ? raft.commit : raft.lastIndex
      shared.required.setAll(Math.max(index, this.#notedIndex, this.#confirmedIndex))
    }
    shared.required.raiseCommon(index)
    this.#end = end
    shared.setEnd({ ms: Math.max(0, end.ms + this.#hostOffsetMs), wallMs: end.wallMs })
    shared.isOfOnlyVoter = raft.leadsAlone
  }

  /**
   * Raises the required indexes for the entries up to `index`. It has to be called before anything
   * leaves this thread that could make them visible: an acknowledgement, or a commit of the leader.
   */
  noteEntries(index: number): void {
    const { raft, shared } = this.#options
    while (this.#end && this.#notedIndex < index) {
      const entries = raft.entries(this.#notedIndex + 1, index)
      // A snapshot has replaced the entries, and may have changed anything.
      if (entries.length === 0) shared.required.raiseAll(index)
      for (const entry of entries) shared.required.raiseFor(entry.index, decodePayload(entry))
      this.#notedIndex = entries.at(-1)?.index ?? index
    }
    assert(
      !this.#end || shared.required.ofNode >= index,
      'reads under a lease wait for every entry that may be visible elsewhere',
    )
  }

  /**
   * Drops the lease if the term has changed, because the next leader takes any response as proof
   * that it has ended. Also drops it if the log has a change of members: if that removes this node,
   * the leader stops waiting for it. It has to be called before this node sends anything.
   */
  dropIfOutdated(): void {
    const { term, hasConfChangeInLog } = this.#options.raft
    if (term !== this.#term || hasConfChangeInLog) this.#drop()
    this.#term = term
  }

  /** Drops the lease, and tells a leader that it need not wait for this node any more. */
  giveBack(leader: number): void {
    this.#drop()
    if (leader === 0 || this.#nextRequest === this.#firstRequest) return
    const value = { firstRequest: this.#firstRequest, lastRequest: this.#nextRequest - 1 }
    this.#options.send(leader, { kind: 'release', value })
  }

  #drop(): void {
    this.#endLease()
    this.#requests.clear()
  }

  #endLease(): void {
    this.#end = undefined
    this.#options.shared.setEnd(undefined)
    this.#options.shared.isOfOnlyVoter = false
  }

  #hasPassed({ ms, wallMs }: LeaseEnd): boolean {
    const { clock } = this.#options
    return clock.nowMs() >= ms || clock.wallMs() >= wallMs
  }

  /**
   * Detects reads in the host thread. Their timestamps also give the offset between the two
   * threads' clocks, which may have different origins: each timestamp is in the past, so it yields
   * a lower bound.
   */
  #observeHost(): void {
    const { lastReadMs } = this.#options.shared
    if (lastReadMs === this.#lastHostReadMs) return
    const nowMs = this.#options.clock.nowMs()
    this.#lastHostReadMs = lastReadMs
    this.#hostOffsetMs = Math.max(this.#hostOffsetMs, lastReadMs - nowMs)
    this.#demandEndMs = nowMs + DEMAND_MS
  }
}

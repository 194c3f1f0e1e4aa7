import type { Clock } from '@quorumlite/runtime'
import { LEASE_GUARD_MS } from '@quorumlite/wire'

interface Registration {
  readonly request: number
  readonly endMs: number
}

/**
 * The leases that this node has to honour. The Raft node asks the registry before it commits.
 * Registrations outlast a term, which does no harm: they expire soon, and only delay commits.
 */
export class LeaseRegistry {
  readonly #clock: Clock
  /** The requests that this node has accepted as the leader, by holder. */
  readonly #registrations = new Map<number, readonly Registration[]>()
  #guardEndMs: number

  constructor(clock: Clock) {
    this.#clock = clock
    // The node does not know which leases it has confirmed before its start.
    this.#guardEndMs = clock.nowMs() + LEASE_GUARD_MS
  }

  get holders(): Iterable<number> {
    return this.#registrations.keys()
  }

  has(nodeId: number): boolean {
    return this.#registrations.has(nodeId)
  }

  register(nodeId: number, request: number): void {
    const registration = { request, endMs: this.#clock.nowMs() + LEASE_GUARD_MS }
    this.#registrations.set(nodeId, [...(this.#registrations.get(nodeId) ?? []), registration])
  }

  /**
   * Releases the requests from `first` to `last`. A delayed return must not release later requests,
   * nor those of another run of the holder.
   */
  release(nodeId: number, first: number, last: number): void {
    this.#retain(nodeId, ({ request }) => request < first || request > last)
  }

  expire(): void {
    const nowMs = this.#clock.nowMs()
    for (const nodeId of this.holders) this.#retain(nodeId, ({ endMs }) => endMs > nowMs)
  }

  /**
   * For how much longer a lease may last that this node has helped to confirm, or that a voter has
   * told it of. If the node is elected, it has to wait for that time.
   */
  get guardMs(): number {
    return Math.max(0, this.#guardEndMs - this.#clock.nowMs())
  }

  extendGuard(durationMs: number): void {
    const endMs = this.#clock.nowMs() + Math.min(durationMs, LEASE_GUARD_MS)
    this.#guardEndMs = Math.max(this.#guardEndMs, endMs)
  }

  #retain(nodeId: number, isKept: (registration: Registration) => boolean): void {
    const kept = this.#registrations.get(nodeId)?.filter(isKept) ?? []
    if (kept.length > 0) this.#registrations.set(nodeId, kept)
    else this.#registrations.delete(nodeId)
  }
}

import {
  canCoalesce,
  type ClientRequestBody,
  coalesceWrites,
  type EncodedWrites,
  type RequestKey,
  COALESCED_WRITES_BYTES_MAX,
  COALESCED_WRITES_MAX,
} from '@quorumlite/wire'

/**
 * Larger writes are sent in a request of their own, so that others do not wait for their
 * transmission.
 */
const COALESCED_WRITE_BYTES_MAX = 16 * 1024

export interface OutgoingRequest {
  readonly id: number
  readonly timeoutMs: number
  readonly body: ClientRequestBody
  readonly forwardedFor?: string | undefined
}

/**
 * Joins writes that are sent at the same time into one request, which costs the leader little more
 * than a single write. They must be single statements for the same database, with consecutive
 * request ids and sequence numbers.
 */
export class WriteCoalescer {
  #first: OutgoingRequest | undefined
  #last: RequestKey | undefined
  #writes: EncodedWrites[] = []
  #fingerprints: number[] = []
  #bytes = 0
  /**
   * The longest timeout of the pending writes. The joined request gets it, since the leader
   * interrupts a long write at that time.
   */
  #timeoutMs = 0

  /** Returns false if this request cannot be joined with the pending ones. */
  add(request: OutgoingRequest): boolean {
    const { id, body } = request
    if (body.kind !== 'write' || body.value.operation.kind !== 'execute') return false
    const { request: key, operation } = body.value
    const write = operation.value
    const bytes = write.statements.length
    if (bytes > COALESCED_WRITE_BYTES_MAX || !canCoalesce(write)) return false
    if (!this.#first) this.#first = request
    // A request has one address for the audit log, so the writes of different HTTP clients stay apart.
    else if (request.forwardedFor !== this.#first.forwardedFor) return false
    else if (!this.#follows(id, key, write)) return false
    this.#timeoutMs = Math.max(this.#timeoutMs, request.timeoutMs || Infinity)
    this.#last = key
    this.#writes.push(write)
    if (key.fingerprints) this.#fingerprints.push(key.fingerprints[0]!)
    this.#bytes += bytes
    return true
  }

  /** Removes the pending writes and returns them as one request; undefined if there are none. */
  drain(): OutgoingRequest | undefined {
    const first = this.#first
    const last = this.#last
    if (!first || !last) return undefined
    const writes = this.#writes
    const fingerprints = this.#fingerprints
    const timeoutMs = this.#timeoutMs === Infinity ? 0 : this.#timeoutMs
    this.#timeoutMs = 0
    this.#first = undefined
    this.#writes = []
    this.#fingerprints = []
    this.#bytes = 0
    if (writes.length === 1) return first
    // The request takes the low watermark of the last write, which is the highest. That is valid
    // for all the joined writes, since none of them has completed.
    const request = {
      ...last,
      sequenceNumber: last.sequenceNumber + 1 - writes.length,
      fingerprints,
    }
    const operation = { kind: 'execute', value: coalesceWrites(writes) } as const
    const body = { kind: 'write', value: { request, operation } } as const
    return { id: first.id, timeoutMs, body, forwardedFor: first.forwardedFor }
  }

  #follows(id: number, { session, sequenceNumber }: RequestKey, write: EncodedWrites): boolean {
    const count = this.#writes.length
    return (
      id === this.#first!.id + count &&
      session === this.#last!.session &&
      sequenceNumber === this.#last!.sequenceNumber + 1 &&
      write.database === this.#writes[0]!.database &&
      count < COALESCED_WRITES_MAX &&
      this.#bytes + write.statements.length <= COALESCED_WRITES_BYTES_MAX
    )
  }
}

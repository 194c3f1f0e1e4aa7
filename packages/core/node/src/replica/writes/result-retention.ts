import {
  KEPT_RESULT_BYTES_MAX,
  decodeRecordedFailure,
  decodeResultList,
  encodeRecordedResult,
  encodeResultList,
} from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { PendingWrite } from './pending-writes.ts'

/**
 * Results up to this size, such as that of a write without rows or with a generated key, are always
 * kept. Only their number is limited.
 */
const SMALL_RESULT_BYTES = 128

/**
 * Decides on the leader which results go into the log. Every node stores those until the client
 * acknowledges them. For other results, the log has only the outcome. No write is refused for this
 * reason, and the first response to a write always has the whole result.
 */
export class ResultRetention {
  readonly #state: StateMachine
  readonly #limits: NodeLimits
  /** Results that are proposed and not applied. */
  readonly #inFlight = new Map<PendingWrite, { readonly peer: string; readonly bytes: number }>()
  readonly #inFlightBytesByPeer = new Map<string, number>()
  #inFlightBytes = 0

  constructor(state: StateMachine, limits: NodeLimits) {
    this.#state = state
    this.#limits = limits
  }

  /**
   * Returns what the log records: either `result` itself, or only its outcome. Unless it is small,
   * a result that is kept counts as in flight until `release`.
   */
  retain(write: PendingWrite, result: Uint8Array): Uint8Array {
    const bytes = result.length
    if (bytes <= write.count * SMALL_RESULT_BYTES) return result
    const { peer = '', resultBytes = 0 } =
      this.#state.sessions.clientOf(write.request.session) ?? {}
    const limit = this.#exceededLimit(
      bytes,
      resultBytes + (this.#inFlightBytesByPeer.get(peer) ?? 0),
    )
    if (limit === undefined) {
      this.#inFlight.set(write, { peer, bytes })
      this.#addInFlight(peer, bytes)
      return result
    }
    if (write.count === 1) return outcomeOnly(result, limit)
    return encodeResultList(
      decodeResultList(result, write.count).map((one) => outcomeOnly(one, limit)),
    )
  }

  /**
   * Stops counting the write's result as in flight. Called when its entry is applied or rejected.
   */
  release(write: PendingWrite): void {
    const retained = this.#inFlight.get(write)
    if (!retained) return
    this.#inFlight.delete(write)
    this.#addInFlight(retained.peer, -retained.bytes)
  }

  releaseAll(): void {
    for (const write of this.#inFlight.keys()) this.release(write)
  }

  #exceededLimit(bytes: number, clientBytes: number): string | undefined {
    const { storedResultBytesMax, storedResultBytesPerClientMax } = this.#limits
    if (bytes > KEPT_RESULT_BYTES_MAX) return 'keptResultBytesMax'
    if (clientBytes + bytes > storedResultBytesPerClientMax) return 'storedResultBytesPerClientMax'
    // The last eighth of the cluster's limit is reserved for clients that store little.
    const share = clientBytes > KEPT_RESULT_BYTES_MAX ? 7 / 8 : 1
    const totalBytes = this.#state.sessions.resultBytes + this.#inFlightBytes + bytes
    return totalBytes > share * storedResultBytesMax ? 'storedResultBytesMax' : undefined
  }

  #addInFlight(peer: string, bytes: number): void {
    this.#inFlightBytes += bytes
    const ofPeer = (this.#inFlightBytesByPeer.get(peer) ?? 0) + bytes
    if (ofPeer > 0) this.#inFlightBytesByPeer.set(peer, ofPeer)
    else this.#inFlightBytesByPeer.delete(peer)
  }
}

/**
 * Reduces a result to its outcome. A failure stays a failure, with the beginning of its message.
 */
function outcomeOnly(result: Uint8Array, limit: string): Uint8Array {
  if (result.length <= SMALL_RESULT_BYTES) return result
  const failure = decodeRecordedFailure(result)
  if (!failure) return encodeRecordedResult({ kind: 'resultNotKept', limit })
  const message = failure.message.slice(0, SMALL_RESULT_BYTES)
  return encodeRecordedResult({ kind: 'failure', value: { ...failure, message } })
}

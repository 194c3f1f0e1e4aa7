// Delivers Raft messages and write requests a second time, up to minutes later. A single stream never does that, but a message
// may arrive on an old stream after its copy arrived on a new one. Raft and the sessions have to handle both.

import type { InlineNode } from '@quorumlite/node'
import type { Coverage } from '../../coverage.ts'
import type { SeededRandom } from '../../random.ts'

type Replica = InlineNode['server']['replica']
type Submit = Replica['writes']['submit']

interface Frame {
  readonly from: number
  readonly bytes: Uint8Array
}

interface Request {
  readonly key: Parameters<Submit>[0]
  readonly operation: Parameters<Submit>[1]
  /** The node that received it first. */
  readonly writes: Replica['writes']
}

/** Share of the frames that are recorded. */
const RECORDED_SHARE = 0.2
const RECORDED_MAX = 150
/** How many are repeated at once. */
const REPEATED_MAX = 6
const LATEST = 10

export class MessageReplay {
  readonly #random: SeededRandom
  readonly #coverage: Coverage
  /** By machine. */
  readonly #frames: Frame[][] = []
  readonly #requests: Request[] = []

  /** `random` is not shared, so that recording does not change the rest of the run. */
  constructor(random: SeededRandom, coverage: Coverage) {
    this.#random = random
    this.#coverage = coverage
  }

  /** Records what this node receives. */
  onNode(machine: number, { server: { replica } }: InlineNode): void {
    const frames = (this.#frames[machine] ??= [])
    const onFrame = replica.messages.onFrame.bind(replica.messages)
    replica.messages.onFrame = (from, bytes) => {
      if (this.#random.chance(RECORDED_SHARE)) this.#record(frames, { from, bytes: bytes.slice() })
      onFrame(from, bytes)
    }
    const { writes } = replica
    const submit = writes.submit.bind(writes)
    writes.submit = (key, operation, respond) => {
      const request = { key, operation, writes }
      this.#record(this.#requests, request)
      return submit(key, operation, (outcome, position) => {
        if (outcome.kind === 'failure') this.#remove(request)
        respond(outcome, position)
      })
    }
  }

  /** Repeats frames that this machine received before, also before its last restart. */
  repeatFrames(machine: number, { server: { replica } }: InlineNode): void {
    const frames = this.#frames[machine] ?? []
    if (frames.length === 0) return
    for (let i = this.#random.below(REPEATED_MAX); i >= 0; i--) {
      const { from, bytes } = this.#random.pick(frames)
      this.#coverage.count('frame repeated')
      replica.messages.onFrame(from, bytes)
    }
  }

  /** Sends this node requests that any node received before. The responses are dropped. */
  repeatRequests({ server: { replica } }: InlineNode): void {
    const { writes } = replica
    // A commit is valid only on the stream on which its transaction was begun.
    const requests = this.#requests.filter(
      (request) => request.operation.kind !== 'commit' || request.writes === writes,
    )
    if (requests.length === 0) return
    for (let i = this.#random.below(REPEATED_MAX); i >= 0; i--) {
      // Half of them are taken from the latest, many of which are still in flight.
      const latest = Math.max(0, requests.length - LATEST)
      const from = this.#random.chance(0.5) ? latest : 0
      const at = from + this.#random.below(requests.length - from)
      const { key, operation } = requests[at]!
      this.#coverage.count('request repeated')
      writes.submit(key, operation, () => undefined)
    }
  }

  /** Repeats the latest requests. Some are in flight, or were committed just before the leader was lost. */
  repeatLatest({ server: { replica } }: InlineNode): void {
    const { writes } = replica
    for (const { key, operation } of this.#requests.slice(-LATEST)) {
      if (operation.kind === 'commit') continue
      this.#coverage.count('request repeated')
      writes.submit(key, operation, () => undefined)
    }
  }

  /**
   * For a request that was refused on its own stream. The client then reports it as not executed, so that repeating it would be
   * an error of the test.
   */
  #remove(request: Request): void {
    const at = this.#requests.indexOf(request)
    if (at >= 0) this.#requests.splice(at, 1)
  }

  /** Replaces a random one when the list is full, so that some old ones remain. */
  #record<T>(list: T[], item: T): void {
    if (list.length >= RECORDED_MAX) list.splice(this.#random.below(list.length), 1)
    list.push(item)
  }
}

export const REPLAY_COUNTERS: readonly string[] = ['frame repeated', 'request repeated']

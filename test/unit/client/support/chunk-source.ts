import type { ClientResponseBody } from '@quorumlite/wire'
import type { FakeCluster } from './fake-cluster.ts'
import type { FakeStream } from './fake-node.ts'

/** Answers all queries and exports of a fake cluster in chunks, as their credit allows. */
export class ChunkSource {
  /** Chunks that were sent and not consumed, which the window limits. */
  unconsumed = 0
  unconsumedMax = 0
  sent = 0
  cancelled = false
  /** The node that has received the last request. */
  nodeId = 0
  /** Nothing is sent until this is set. */
  isOpen = true
  readonly #chunkAt: (i: number, stream: FakeStream) => ClientResponseBody
  readonly #count: number
  #resume: () => void = () => undefined

  /** @param chunkAt returns the i-th of `count` bodies, from 0 */
  constructor(
    cluster: FakeCluster,
    count: number,
    chunkAt: (i: number, stream: FakeStream) => ClientResponseBody,
  ) {
    this.#count = count
    this.#chunkAt = chunkAt
    for (const node of cluster.nodes.values()) {
      node.script = ({ id, body }, stream) => {
        if (body.kind === 'query' || body.kind === 'export') {
          this.#serve(id, body.value.window, stream)
          return true
        }
        if (body.kind === 'grantCredit') this.#take(body.value.chunks)
        if (body.kind === 'cancel') this.cancelled = true
        return body.kind === 'grantCredit'
      }
    }
  }

  open(): void {
    this.isOpen = true
    this.#resume()
  }

  #serve(id: number, window: number, stream: FakeStream): void {
    this.nodeId = stream.node.nodeId
    this.sent = 0
    this.unconsumed = 0
    this.#resume = () => {
      while (
        this.isOpen &&
        !this.cancelled &&
        this.sent < this.#count &&
        this.unconsumed < window
      ) {
        this.unconsumed++
        this.unconsumedMax = Math.max(this.unconsumedMax, this.unconsumed)
        stream.reply(id, this.#chunkAt(this.sent++, stream))
      }
    }
    this.#resume()
  }

  #take(chunks: number): void {
    if (chunks < 1 || chunks > this.unconsumed)
      throw new Error(`${chunks} of ${this.unconsumed} taken`)
    this.unconsumed -= chunks
    this.#resume()
  }
}

/** The i-th chunk of rows `{ n }` that count up from 0. */
export function countingRows(count: number, rowsPerChunk = 3) {
  return (i: number, stream: FakeStream): ClientResponseBody => {
    const rows = Array.from({ length: rowsPerChunk }, (_, k) => [i * rowsPerChunk + k])
    return stream.rowsBody(['n'], rows, i === count - 1)
  }
}

import type { Timer } from '@quorumlite/runtime'
import type { PinnedCheckpoint } from '@quorumlite/storage'
import type { PagesRequest } from '@quorumlite/wire'
import { checkpointChunks } from '../replica/page-streams/checkpoint-chunks.ts'
import type { Replica } from '../replica/replica.ts'
import { CreditStream } from './credit-stream.ts'
import type { Responder } from './responder.ts'

/**
 * The stream fails if the client grants no credit for this time. While it is open, the disk has to
 * keep the pages that later checkpoints replace.
 */
const IDLE_MS_MAX = 5 * 60_000
const STALL_CHECK_MS = 250

/** Writes a checkpoint, and sends its catalog and the requested pages from the disk. */
export class PageStream extends CreditStream {
  readonly #request: PagesRequest
  /** The timer that checks for a stalled node. It runs until the checkpoint is pinned. */
  #stallCheck: Timer | undefined

  constructor(replica: Replica, request: PagesRequest, responder: Responder) {
    super(replica, request.window, responder)
    this.#request = request
    responder.whenAnswered(() => this.#stallCheck?.cancel())
  }

  protected async run(timeoutMs: number): Promise<void> {
    const { reads, state, history, nodeId } = this.replica
    const request = this.#request
    this.#checkStall()
    await this.waitUntilRecent(request, timeoutMs)
    const index = request.since.reduce((a, b) => Math.max(a, b), 0)
    if (index > state.appliedIndex) {
      const minimum = reads.positionAt(index)
      await this.waitUntilRecent({ consistency: 'session', minimum, stalenessMaxMs: 0 }, timeoutMs)
    }
    const named = state.databases.find(request.database)
    if (state.fleet && request.database !== '' && !named)
      throw state.databases.whyAbsent(request.database)
    // An earlier checkpoint may have a dropped database of this name, which the grant does not cover.
    // It may also have this one as a hidden copy.
    const appearedIndex = named?.placement?.revision ?? named?.createdIndex ?? 0
    using pinned = this.#needsCheckpoint
      ? await this.#pin(Math.max(index, appearedIndex))
      : undefined
    this.#stallCheck?.cancel()
    const position = reads.positionAt(pinned?.checkpoint.index ?? state.appliedIndex)
    const encodedState = pinned?.checkpoint.state ?? state.encode()
    const { tasks } = this.responder.stream
    for await (const chunk of await tasks.run(() =>
      checkpointChunks(encodedState, pinned, request, history.timeMs),
    )) {
      await this.waitForCredit(IDLE_MS_MAX)
      await this.send({ kind: 'pagesChunk', value: { ...chunk, position, nodeId } })
    }
  }

  /**
   * A request without pages is answered from memory. The archiver needs the catalog before it can
   * follow the log, and on a busy node a checkpoint may take longer than the log is kept. A stale
   * catalog still has to be one whose pages can be requested without a leader.
   */
  get #needsCheckpoint(): boolean {
    const { sendsUnlisted, databases, consistency } = this.#request
    return sendsUnlisted || databases.length > 0 || consistency === 'stale'
  }

  /** Pins a checkpoint that is recent enough for the request, and has at least this log index. */
  #pin(index: number): Promise<PinnedCheckpoint> {
    const { snapshots, state } = this.replica
    const { consistency, minimum } = this.#request
    if (consistency === 'session' && minimum)
      return snapshots.pinCheckpoint(Math.max(index, minimum.index), { reusesLast: true })
    // A stream with the consistency `stale` accepts the last checkpoint if an incomplete fragmented
    // commit keeps the node from writing a new one.
    return snapshots.pinCheckpoint(consistency === 'stale' ? index : state.appliedIndex)
  }

  /**
   * Fails the stream if the node is stalled, because the checkpoint needs the disk and the SQL
   * worker. No chunk was sent yet, so the client can still move to another node.
   */
  #checkStall(): void {
    const { stalls, clock } = this.replica
    if (stalls.stall) this.interrupt(stalls.refusal('it cannot write a checkpoint'))
    else this.#stallCheck = clock.setTimer(STALL_CHECK_MS, () => this.#checkStall())
  }
}

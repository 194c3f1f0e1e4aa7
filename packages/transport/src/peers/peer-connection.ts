// The connection to one peer: dialing, redialing, and the choice between two channels.

import { PEER_QUEUE_BYTES_MAX, QuorumliteError } from '@quorumlite/wire'
import { type Clock, onAbort, type Random, randomBetween, type Timer } from '@quorumlite/runtime'
import { withPeer } from '../address.ts'
import { DialError, type DialFailure } from '../dial-error.ts'
import { type HandshakeSide, initiateHandshake, type Credential } from '../handshake/handshake.ts'
import {
  CONNECTION_FRESH_MS,
  CONNECTION_SILENCE_MS,
  DUPLICATE_CONNECTION_MS,
  FIRST_DIAL_GRACE_MS,
  PEER_CLOSE_TIMEOUT_MS,
  PROCESS_EXIT_WINDOW_MS,
  PROCESS_GONE_REDIAL_MS,
  PROCESS_GONE_WINDOW_MS,
  REDIAL_BACKOFF_MAX_MS,
  REDIAL_BACKOFF_RATIO,
  REDIAL_GRACE_MS,
  REDIAL_MAX_MS,
  REDIAL_MIN_MS,
  REFUSED_REDIAL_MS,
} from '../limits.ts'
import { type Channel, RAFT_PROTOCOL, type Transport } from '../transport.ts'

/** A node to stay connected to. */
export interface Peer {
  readonly nodeId: number
  readonly peerId: string
  /** The id of the node's data directory, or empty if it is not known. */
  readonly storageId: string
  /**
   * The node's addresses, which are tried in turn. `/p2p/<peerId>` is added where it is missing.
   */
  readonly addresses: readonly string[]
}

export interface PeerConnectionEvents {
  /**
   * Delivers a frame from an authenticated member. The frame is a view: copy it to keep it after
   * the call.
   */
  onFrame(nodeId: number, frame: Uint8Array): void
  /** A node is connected. Called again, after `onDisconnected`, when its process was restarted. */
  onConnected?(nodeId: number): void
  /** The connection was lost. Frames that were sent on it may be lost too. */
  onDisconnected?(nodeId: number): void
  /**
   * The connection was lost and the redial was refused, so the node's process has ended. Called
   * repeatedly until the node is back.
   */
  onProcessGone?(nodeId: number): void
  /** A node refused the handshake (REMOVED, AUTHENTICATION_FAILED, ...). */
  onRefused?(nodeId: number, error: QuorumliteError): void
}

export interface PeerConnectionsOptions {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** This node, with its cluster id and node id. */
  readonly self: HandshakeSide
  /** The secret that members of the cluster share. */
  readonly key: Credential['key']
  /** Called with the channel of a peer that fails to prove the secret. */
  readonly onWrongProof?: (channel: Channel) => void
  /**
   * Whether a node was removed from the cluster. Its connections are refused, and closed by
   * `setPeers`.
   */
  readonly isRemoved?: (nodeId: number) => boolean
  readonly events: PeerConnectionEvents
}

interface ActiveChannel {
  readonly channel: Channel
  readonly origin: 'dialled' | 'accepted'
  /** When the channel was added, or last received a frame. */
  aliveAtMs: number
  /** When the first frame was sent since the last one was received. */
  unansweredSinceMs: number | undefined
  /** Whether the channel is above its high-water mark. */
  full: boolean
}

export class PeerConnection {
  readonly nodeId: number
  readonly peerId: string
  readonly #options: PeerConnectionsOptions
  readonly #onUnused: () => void
  #peer: Peer | undefined
  #current: ActiveChannel | undefined
  /** Duplicate channels to this peer, with the timers that close them. */
  readonly #duplicates = new Map<Channel, Timer>()
  #closed = false

  /** Bytes of all frames that were sent to this peer. */
  sentBytes = 0
  /** What the peer has said about itself in its last handshake. */
  remote: HandshakeSide | undefined

  #queue: Uint8Array[] = []
  #queueBytes = 0

  #redialTimer: Timer | undefined
  #dialling: AbortController | undefined
  #addressIndex = 0
  /** Time at which the last connection was lost. */
  #lostAtMs: number | undefined
  /**
   * The time of the first failed dial since the last connection, or since the addresses changed.
   * While it is set, frames are dropped, because they would be outdated when the peer is back.
   */
  #unreachableSinceMs: number | undefined

  constructor(
    nodeId: number,
    peerId: string,
    options: PeerConnectionsOptions,
    onUnused: () => void,
  ) {
    this.nodeId = nodeId
    this.peerId = peerId
    this.#options = options
    this.#onUnused = onUnused
  }

  get isConnected(): boolean {
    return this.#current !== undefined
  }

  /** Sets the addresses to dial; undefined if only the other end dials. */
  setPeer(target: Peer | undefined): void {
    const hasMoved = target?.addresses.join() !== this.#peer?.addresses.join()
    this.#peer = target
    if (target === undefined) {
      this.#stopDialling()
      return
    }
    if (this.isConnected) return
    if (hasMoved) {
      this.#unreachableSinceMs = undefined
      // A running dial to an old address is stopped, because it could take until its timeout.
      this.#stopDialling()
    }
    if (this.#redialTimer !== undefined || this.#dialling !== undefined) return
    this.#dialIn(this.#grace(FIRST_DIAL_GRACE_MS))
  }

  /** Returns an error if an authenticated member is not this peer. */
  checkIdentity(remote: HandshakeSide & { readonly peerId: string }): QuorumliteError | undefined {
    const { nodeId } = this
    if (remote.nodeId !== nodeId || remote.peerId !== this.peerId) {
      return new QuorumliteError(
        'WRONG_PEER',
        `peer ${remote.peerId} is node ${remote.nodeId}, and not node ${nodeId}`,
      )
    }
    const expected = this.#peer?.storageId ?? ''
    if (expected === '' || remote.storageId === expected) return undefined
    return new QuorumliteError(
      'STORAGE_ID_MISMATCH',
      `node ${nodeId} returned with storage ${remote.storageId} instead of ${expected}`,
    )
  }

  send(frame: Uint8Array): boolean {
    const current = this.#current
    if (current === undefined) {
      if (this.#peer === undefined || this.#unreachableSinceMs !== undefined) return false
      return this.#enqueue(frame)
    }
    const nowMs = this.#options.clock.nowMs()
    current.unansweredSinceMs ??= nowMs
    if (nowMs - current.unansweredSinceMs > CONNECTION_SILENCE_MS) {
      this.reconnect(`it sent nothing for ${CONNECTION_SILENCE_MS} ms`)
      return false
    }
    if (current.full) return this.#enqueue(frame)
    this.#sendNow(current, frame)
    return true
  }

  reconnect(reason: string): void {
    this.#current?.channel.abort(
      new QuorumliteError(
        'UNAVAILABLE',
        `the connection to node ${this.nodeId} was aborted: ${reason}`,
      ),
    )
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#stopDialling()
    const channels = [...this.#duplicates.keys()]
    const current = this.#current
    if (current !== undefined) {
      this.#current = undefined
      channels.push(current.channel)
      this.#options.events.onDisconnected?.(this.nodeId)
    }
    const timer = this.#options.clock.setTimer(PEER_CLOSE_TIMEOUT_MS, () => {
      const reason = new QuorumliteError(
        'TIMEOUT',
        `node ${this.nodeId} did not read remaining frames`,
      )
      for (const channel of channels) channel.abort(reason)
    })
    await Promise.all(channels.map((channel) => channel.close()))
    timer.cancel()
  }

  /**
   * Adds an authenticated channel. If there is one already, both ends have to keep the same one. If
   * each end has dialled one and the old one is alive, they keep the one that the lower peer id has
   * dialled. Otherwise they keep the new one: the old one may be dead, or the peer has given it up
   * and dialled again.
   */
  addChannel(channel: Channel, origin: 'dialled' | 'accepted'): void {
    if (this.#closed) {
      void channel.close()
      return
    }
    const nowMs = this.#options.clock.nowMs()
    const added: ActiveChannel = {
      channel,
      origin,
      aliveAtMs: nowMs,
      unansweredSinceMs: undefined,
      full: false,
    }
    const old = this.#current
    const rival =
      old !== undefined && old.origin !== origin && nowMs - old.aliveAtMs < CONNECTION_FRESH_MS
    const keepsOld = rival && this.#isLower() === (old.origin === 'dialled')
    if (!keepsOld) this.#current = added
    this.#listen(added)
    if (rival) this.#closeDuplicate((keepsOld ? added : old).channel)
    else old?.channel.abort(new QuorumliteError('CLOSED', 'the peer opened another connection'))
    if (keepsOld) return
    this.#redialTimer?.cancel()
    this.#redialTimer = undefined
    this.#lostAtMs = undefined
    this.#unreachableSinceMs = undefined
    this.#addressIndex = 0
    // Queued frames come before those that `onConnected` sends.
    this.#flush(added)
    if (old !== undefined && !rival) this.#options.events.onDisconnected?.(this.nodeId)
    if (old === undefined || !rival) this.#options.events.onConnected?.(this.nodeId)
  }

  #listen(added: ActiveChannel): void {
    const { clock, events } = this.#options
    added.channel.onFrame((frame) => {
      added.aliveAtMs = clock.nowMs()
      added.unansweredSinceMs = undefined
      // Frames of a duplicate channel are delivered too until it closes.
      if (!this.#closed) events.onFrame(this.nodeId, frame)
    })
    void added.channel.closed.then(() => this.#lost(added))
  }

  /**
   * Closes a duplicate channel after a delay. If it closed at once, the other end might lose the
   * only channel that it knows of so far.
   */
  #closeDuplicate(channel: Channel): void {
    const timer = this.#options.clock.setTimer(DUPLICATE_CONNECTION_MS, () => void channel.close())
    this.#duplicates.set(channel, timer)
    void channel.closed.then(() => {
      timer.cancel()
      this.#duplicates.delete(channel)
    })
  }

  #lost(which: ActiveChannel): void {
    if (this.#current !== which || this.#closed) return
    this.#current = undefined
    this.#clearQueue()
    this.#lostAtMs = this.#options.clock.nowMs()
    this.#options.events.onDisconnected?.(this.nodeId)
    if (this.#peer === undefined) this.#onUnused()
    else if (this.#dialling === undefined) this.#dialIn(this.#grace(REDIAL_GRACE_MS))
  }

  // Sending

  #enqueue(frame: Uint8Array): boolean {
    if (this.#queueBytes + frame.byteLength > PEER_QUEUE_BYTES_MAX) return false
    this.#queue.push(frame)
    this.#queueBytes += frame.byteLength
    return true
  }

  #clearQueue(): void {
    this.#queue = []
    this.#queueBytes = 0
  }

  #sendNow(current: ActiveChannel, frame: Uint8Array): void {
    this.sentBytes += frame.byteLength
    if (current.channel.send(frame, 'free')) return
    current.full = true
    current.channel.drained().then(
      () => {
        current.full = false
        this.#flush(current)
      },
      () => {
        // The channel is closed, which `closed` reports too.
      },
    )
  }

  #flush(current: ActiveChannel): void {
    while (current === this.#current && !current.full) {
      const frame = this.#queue.shift()
      if (frame === undefined) break
      this.#queueBytes -= frame.byteLength
      this.#sendNow(current, frame)
    }
  }

  // Dialling

  #isLower(): boolean {
    return this.#options.transport.peerId < this.peerId
  }

  #grace(higherWaitsMs: number): number {
    return this.#isLower() ? 0 : higherWaitsMs
  }

  #dialIn(delayMs: number): void {
    this.#redialTimer?.cancel()
    this.#redialTimer = this.#options.clock.setTimer(delayMs, () => {
      this.#redialTimer = undefined
      void this.#dial()
    })
  }

  #stopDialling(): void {
    this.#redialTimer?.cancel()
    this.#redialTimer = undefined
    this.#dialling?.abort()
    this.#dialling = undefined
  }

  async #dial(): Promise<void> {
    const target = this.#peer
    if (target === undefined || target.addresses.length === 0) return
    if (this.#closed || this.#dialling !== undefined) return
    const controller = new AbortController()
    this.#dialling = controller
    const errors: unknown[] = []
    for (let tried = 0; tried < target.addresses.length && !controller.signal.aborted; tried++) {
      const index = (this.#addressIndex + tried) % target.addresses.length
      try {
        const channel = await this.#connect(target.addresses[index]!, controller.signal)
        if (this.#dialling === controller) this.#dialling = undefined
        this.addChannel(channel, 'dialled')
        this.#addressIndex = index
        return
      } catch (error) {
        errors.push(error)
      }
    }
    if (this.#dialling !== controller) return
    this.#dialling = undefined
    if (!this.isConnected) this.#dialFailed(errors)
  }

  async #connect(address: string, signal: AbortSignal): Promise<Channel> {
    const { transport, self, key, clock, random } = this.#options
    const channel = await transport.open(withPeer(address, this.peerId), RAFT_PROTOCOL, { signal })
    using _listener = onAbort(signal, () =>
      channel.abort(new QuorumliteError('ABORTED', 'another connection to the peer was faster')),
    )
    const result = await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: self,
      clock,
      random,
      credential: { role: 'member', key },
      admit: ({ remote }) => this.checkIdentity(remote),
    })
    this.remote = result.remote
    return channel
  }

  #redialDelayMs(isGone: boolean, errors: readonly unknown[]): number {
    const { clock, random } = this.#options
    const lostForMs = clock.nowMs() - (this.#lostAtMs ?? -Infinity)
    if (isGone && lostForMs < PROCESS_GONE_WINDOW_MS) {
      return randomBetween(random, 0.8, 1.2) * PROCESS_GONE_REDIAL_MS
    }
    // A process that exits closes its connections before its listener. A dial in between breaks
    // instead of being refused, so it is repeated soon.
    const mayBeDying = !isGone && !errors.some((error) => failedBy(error, 'TIMEOUT'))
    if (mayBeDying && lostForMs < PROCESS_EXIT_WINDOW_MS) return REDIAL_GRACE_MS
    const unreachableMs = clock.nowMs() - (this.#unreachableSinceMs ?? clock.nowMs())
    const backoffMs = Math.min(unreachableMs * REDIAL_BACKOFF_RATIO, REDIAL_BACKOFF_MAX_MS)
    return randomBetween(random, REDIAL_MIN_MS, REDIAL_MAX_MS) + backoffMs
  }

  #dialFailed(errors: readonly unknown[]): void {
    const { clock, random, events } = this.#options
    this.#unreachableSinceMs ??= clock.nowMs()
    this.#clearQueue()
    const refusal = errors.find(isRefusal)
    if (refusal !== undefined) {
      this.#dialIn(randomBetween(random, 0.5, 1) * REFUSED_REDIAL_MS)
      events.onRefused?.(this.nodeId, refusal)
      return
    }
    const isLost = this.#lostAtMs !== undefined
    const isGone =
      isLost && errors.length > 0 && errors.every((error) => failedBy(error, 'REFUSED'))
    this.#dialIn(this.#redialDelayMs(isGone, errors))
    if (isGone) events.onProcessGone?.(this.nodeId)
  }
}

function failedBy(error: unknown, failure: DialFailure): boolean {
  return error instanceof DialError && error.failure === failure
}

/** Whether the peer refused the handshake, as opposed to a failed connection. */
function isRefusal(error: unknown): error is QuorumliteError {
  if (!(error instanceof QuorumliteError) || error instanceof DialError) return false
  return !['ABORTED', 'CLOSED', 'TIMEOUT', 'UNAVAILABLE'].includes(error.code)
}

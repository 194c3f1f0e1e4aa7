// The interface to the network: authenticated peers and framed channels between them.
// libp2p/libp2p-transport.ts implements it over TCP, and @quorumlite/testing in memory. Both pass
// the same conformance suite.

/** Protocol names of streams. A peer refuses a protocol that it does not handle. */
export const RAFT_PROTOCOL = '/quorumlite/raft/1'
export const RELAY_PROTOCOL = '/quorumlite/relay/1'
export const CLIENT_PROTOCOL = '/quorumlite/client/1'
export const DISCOVERY_PROTOCOL = '/quorumlite/discovery/1'
export const JOIN_PROTOCOL = '/quorumlite/join/1'
export const NODE_KEYS_PROTOCOL = '/quorumlite/node-keys/1'
export const SNAPSHOT_PROTOCOL = '/quorumlite/snapshot/2'
export const TIMELINE_PROTOCOL = '/quorumlite/timeline/1'

/**
 * One long-lived stream of frames between two peers. Frames arrive whole and in the order they were
 * sent, or the channel closes. Frames in transit may then be lost.
 */
export interface Channel {
  /** The libp2p peer id at the other end, proven by the Noise handshake of the connection. */
  readonly remotePeer: string
  /** Where the other end is, for logs and messages. Over TCP it is `host:port`. */
  readonly remoteAddress: string
  readonly protocol: string

  /**
   * Queues a frame of 0 to `FRAME_BYTES_MAX` bytes. All frames of one turn of the event loop are
   * written together. The bytes are not copied: do not change them afterwards. With `'free'`, the
   * caller also does not read them or send them again, and the channel frees a large frame when it
   * is sent.
   *
   * Returns false if the frame was queued above the high-water mark: wait for `drained()`. The
   * channel is aborted if the queue exceeds `CHANNEL_QUEUE_BYTES_MAX`. Also returns false, and
   * drops the frame, if the channel is closing or closed.
   *
   * @throws QuorumliteError FRAME_TOO_LARGE for more than `FRAME_BYTES_MAX` bytes; nothing was
   * queued.
   */
  send(frame: Uint8Array, afterwards?: 'free'): boolean

  /**
   * Writes the queued frames immediately, without waiting for the end of the turn of the event
   * loop.
   */
  flush(): void

  /**
   * Resolves when the queue is below its low-water mark.
   *
   * @throws QuorumliteError CLOSED if the channel closes first.
   */
  drained(): Promise<void>

  /**
   * Delivers frames to `listener`, never within this call. Without a listener (initially, or after
   * `undefined`) frames wait, as with `pause()`. The listener owns each frame. A small frame shares
   * its buffer with others, so copy it if you keep it for long.
   */
  onFrame(listener: ((frame: Uint8Array) => void) | undefined): void

  /**
   * Sets the largest frame that is accepted from now on, for unauthenticated peers. A larger one
   * aborts the channel. Call it only while the peer waits for a frame: a channel with undelivered
   * bytes is aborted.
   */
  limitFrames(bytesMax: number): void

  /**
   * Reports that the other end has proven the token with this id, or else the secret. The limits
   * for unauthenticated peers then no longer apply to its connection. Absent on a transport without
   * such limits.
   */
  markAuthenticated?(tokenId: string | undefined): void

  /**
   * Stops delivery immediately. When the receive window is full, the sender reaches its high-water
   * mark.
   */
  pause(): void
  resume(): void

  /**
   * Sends queued frames, then closes the sending side. The other end does the same; its frames are
   * delivered until then. Resolves when both sides are closed. Never rejects: after
   * `CHANNEL_CLOSE_TIMEOUT_MS` the channel is aborted.
   */
  close(): Promise<void>

  /**
   * Closes both sides immediately and drops queued frames. The other end gets an error, but does
   * not learn `reason`.
   */
  abort(reason: Error): void

  /**
   * Resolves when both sides are closed: with undefined after a graceful close or if the peer
   * disappeared, else with the error.
   */
  readonly closed: Promise<Error | undefined>
}

export interface OpenOptions {
  /** Aborts the call with code ABORTED. */
  readonly signal?: AbortSignal
  /**
   * Milliseconds to connect and open the stream; default `DIAL_TIMEOUT_MS`. An existing connection
   * on which no stream could be opened in that time is closed with all its channels.
   */
  readonly timeoutMs?: number
  /**
   * Accepts an address without `/p2p/ID`. The peer then has to prove its identity by the handshake.
   */
  readonly anyPeer?: boolean
  /**
   * Allows the call to resolve before the peer has accepted the protocol, which saves a round trip.
   * If the peer rejects it, the channel is closed with the error that the call would have thrown.
   */
  readonly optimistic?: boolean
}

export interface Transport extends AsyncDisposable {
  /** The peer id of this end, as in the `/p2p/` part of its addresses. */
  readonly peerId: string
  /**
   * Multiaddrs that other peers can dial, with `/p2p/<peerId>`; empty for a transport that only
   * dials.
   */
  readonly addresses: readonly string[]

  /**
   * Calls `accept` for every incoming channel of `protocol`. Replaces an earlier handler.
   *
   * @throws QuorumliteError CLOSED after `close()`.
   */
  handle(protocol: string, accept: (channel: Channel) => void): Promise<void>

  /**
   * Opens a channel to the peer at `address`, over an existing connection to it if there is one.
   *
   * @throws DialError (UNAVAILABLE) with the kind of `failure`.
   * @throws QuorumliteError INVALID_ARGUMENT for an address that is no multiaddr, or lacks `/p2p/`
   * without `anyPeer`.
   * @throws SelfDialError (INVALID_ARGUMENT) if the address leads to this transport.
   * @throws QuorumliteError WRONG_PEER if the peer has another id than the address.
   * @throws QuorumliteError ABORTED when `signal` fired, CLOSED after `close()`.
   */
  open(address: string, protocol: string, options?: OpenOptions): Promise<Channel>

  /**
   * Returns an address for each IP address of the host name in `address`. Absent on a transport
   * that has no host names.
   *
   * @throws QuorumliteError UNAVAILABLE if the name has no address
   */
  resolve?(address: string): Promise<readonly string[]>

  /** Aborts every channel, closes every connection, stops listening. Idempotent. */
  close(): Promise<void>
}

/** The part of a transport that a client needs. */
export interface Dialer extends Pick<Transport, 'peerId' | 'open' | 'resolve' | 'close'> {
  /**
   * The id of the node that this dialer reaches in its own process, without the network, if there
   * is one.
   */
  readonly inProcessNodeId?: number | undefined
  /**
   * True while that node runs in another process of this machine. Queries then go there by default,
   * since they cannot run in the calling thread.
   */
  readonly isGuest?: boolean
  /**
   * True unless that node has `readLeases: true`. The reads of its clients then have its guarantee,
   * whichever node serves them.
   */
  readonly distrustsClocks?: boolean
}

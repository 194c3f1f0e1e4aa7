// All limits of the transport.

import assert from 'node:assert'
import { FRAME_BYTES_MAX } from '@quorumlite/wire'

/** `Channel.send` returns false while at least this many bytes are queued. */
export const CHANNEL_HIGH_WATER_BYTES: number = 1024 * 1024

/**
 * `Channel.drained` resolves when the queue has fallen to this size, which is low enough to form a
 * batch, and high enough to keep the network busy.
 */
export const CHANNEL_LOW_WATER_BYTES: number = 256 * 1024

/**
 * A channel with more queued bytes than this is aborted: its sender has ignored the result of
 * `Channel.send`.
 */
export const CHANNEL_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024

/** How long the graceful close of a channel may take before the channel is aborted. */
export const CHANNEL_CLOSE_TIMEOUT_MS = 5000

/**
 * Receive window of a stream: a paused channel buffers at most this much. 1 MiB allows 160 Mbit/s
 * at a round trip of 50 ms. yamux requires the same value on both ends.
 */
export const STREAM_WINDOW_BYTES: number = 1024 * 1024

/** One connection may carry this many streams of one protocol in each direction. */
export const STREAMS_PER_CONNECTION_MAX = 256

/**
 * Each end may have this many streams open on one connection, including streams that have no
 * protocol yet.
 */
export const SESSION_STREAMS_MAX = 1000

/** While a socket has this many unsent bytes, the data of its streams waits in their queues. */
export const LINK_HIGH_WATER_BYTES: number = 128 * 1024

/**
 * A connection with more unsent bytes than this is aborted: its peer asks for responses and does
 * not read them.
 */
export const LINK_QUEUE_BYTES_MAX: number = 512 * 1024

/**
 * A node relays at most this many client streams to other nodes. They may all share one connection.
 */
export const RELAYED_STREAMS_MAX: number = STREAMS_PER_CONNECTION_MAX

/** Default time to connect, run the Noise handshake and open the stream. */
export const DIAL_TIMEOUT_MS = 2000
/**
 * A dial or a handshake does not time out before the event loop has made this many turns. Each of
 * their messages takes a turn, and a busy process must not take its own delay for a silent peer.
 */
export const SETUP_TURNS_MIN = 20

/** How long a caller waits for a DNS lookup. */
export const LOOKUP_TIMEOUT_MS = 1500
/**
 * A caller waits only this long for the lookup of a name that has had addresses before. It then
 * gets those addresses.
 */
export const LOOKUP_STALE_AFTER_MS = 500
/** The last addresses of this many host names are kept. */
export const LOOKUP_NAMES_MAX = 1024

/**
 * How long the accepting side waits for the Noise handshake, the choice of a protocol and the proof
 * of a secret. The dialling side gives up sooner, because it can try another node. But if it is the
 * slow one, a new attempt would be no faster.
 */
export const ACCEPT_TIMEOUT_MS = 10_000

export const CONNECTIONS_MAX = 4096

/** Limits of incoming connections on which no handshake has succeeded yet. */
export interface UnauthenticatedLimits {
  /** Such a connection is closed after this time. */
  readonly timeoutMs: number
  /**
   * This many such connections from one IP address are set up at a time. Further ones wait, before
   * they cost a Noise handshake.
   */
  readonly perAddressMax: number
  /**
   * The maximum total number of unauthenticated connections. At the limit, a new connection evicts
   * the oldest one from the address that has the most, so that unauthenticated peers cannot lock
   * out a client.
   */
  readonly totalMax: number
}

export const UNAUTHENTICATED_LIMITS: UnauthenticatedLimits = {
  timeoutMs: ACCEPT_TIMEOUT_MS,
  perAddressMax: 128,
  totalMax: 1024,
}

/**
 * Until its first handshake has succeeded, a connection is closed after this many bytes or yamux
 * frames. A client needs about 1 KiB and 10 frames. The rest is for a gateway, which may open
 * `STREAMS_PER_CONNECTION_MAX` streams at once.
 */
export const UNAUTHENTICATED_BYTES_MAX: number = 64 * 1024
export const UNAUTHENTICATED_FRAMES_MAX = 2048
/**
 * Until its first handshake has succeeded, only this many streams of a connection are answered. The
 * connection is closed when they have all failed.
 */
export const UNAUTHENTICATED_STREAMS_MAX = 32

/**
 * A node remembers this many IP addresses from which a secret or token was proven, and prefers
 * their new connections.
 */
export const KNOWN_ADDRESSES_MAX = 16_384

/**
 * The work for all connections may take `CONNECTION_SLICE_MS` in one turn of the event loop.
 * Within that slice, the quantum of one connection lasts `CONNECTION_QUANTUM_MS`.
 */
export const CONNECTION_SLICE_MS = 5
export const CONNECTION_QUANTUM_MS = 1

/**
 * A connection is read in steps of this size, between which the time is checked. A step may hold
 * 200 Noise messages.
 */
export const READ_STEP_BYTES = 4096

/**
 * libp2p may read `UPGRADE_BYTES_MAX` of a new connection to set up Noise and yamux, in steps of
 * `UPGRADE_STEP_BYTES`. It needs about 400 bytes, or 2,500 for a peer with the largest RSA key.
 */
export const UPGRADE_BYTES_MAX = 4096
export const UPGRADE_STEP_BYTES = 256

/**
 * The streams of one token may hold `BUFFERED_INPUT_BYTES_MAX` of received bytes before they are
 * served. A node has a limit of the same size for decoded requests. Streams that hold at most
 * `BUFFERED_INPUT_SMALL_BYTES` are not counted. The sum is checked each time the node has read
 * `BUFFERED_INPUT_CHECK_BYTES`.
 */
export const BUFFERED_INPUT_BYTES_MAX: number = 128 * 1024 * 1024
export const BUFFERED_INPUT_SMALL_BYTES: number = 64 * 1024
export const BUFFERED_INPUT_CHECK_BYTES: number = 2 * 1024 * 1024

/**
 * A stream is reset when the negotiation of its protocol takes more than this many answers. It
 * usually takes two.
 */
export const NEGOTIATION_ANSWERS_MAX = 16

/** When a transport closes, connections to hanging peers are aborted after this time. */
export const CONNECTION_CLOSE_TIMEOUT_MS = 200

/** Default time for a handshake, on the side that starts it. */
export const HANDSHAKE_TIMEOUT_MS = 2000

/** Largest frame of an unauthenticated peer. Handshake frames have a few hundred bytes. */
export const HANDSHAKE_FRAME_BYTES_MAX: number = 16 * 1024

/** An incoming stream is reset if it receives more than this before its handshake has succeeded. */
export const UNPROVEN_STREAM_BYTES_MAX: number = 2 * HANDSHAKE_FRAME_BYTES_MAX

/**
 * The delay of a redial is random in this range, so that nodes do not reconnect at the same moment.
 */
export const REDIAL_MIN_MS = 50
export const REDIAL_MAX_MS = 500

/**
 * This fraction of the time for which a peer has been unreachable is added to the redial delay, up
 * to `REDIAL_BACKOFF_MAX_MS`. So the backoff prolongs a partition by at most that fraction, and
 * members that are gone for good cost few dials.
 */
export const REDIAL_BACKOFF_RATIO: number = 1 / 8
export const REDIAL_BACKOFF_MAX_MS = 10_000

/**
 * For this time after a connection was lost, a dial that breaks is repeated after only
 * `REDIAL_GRACE_MS`, because the peer's process may be exiting.
 */
export const PROCESS_EXIT_WINDOW_MS = 500

/** Interval of redials, and of `onProcessGone`, while dials to the peer are refused. */
export const PROCESS_GONE_REDIAL_MS = 100

/**
 * This long after a connection was lost, the normal redial delay replaces `PROCESS_GONE_REDIAL_MS`
 * again.
 */
export const PROCESS_GONE_WINDOW_MS = 5000

/** Redial delay after the peer has refused this node in the handshake. */
export const REFUSED_REDIAL_MS = 5000

/**
 * The peer with the higher id waits this long before a first dial and before a redial, so that only
 * one side dials.
 */
export const FIRST_DIAL_GRACE_MS = 200
export const REDIAL_GRACE_MS = 20

/**
 * A connection is replaced if the peer sends nothing for this time although frames were sent to it.
 */
export const CONNECTION_SILENCE_MS = 5000

/**
 * When a second process claims to be a connected peer, the connected one has this long to send
 * anything. After that it counts as gone, and the second one may connect.
 */
export const PROBE_TIMEOUT_MS = 2000

/**
 * A connection counts as alive if it was opened or has delivered a frame within this time. A second
 * connection to that peer is then a duplicate.
 */
export const CONNECTION_FRESH_MS = 1000

/** When a node stops, connections whose peer reads nothing are aborted after this time. */
export const PEER_CLOSE_TIMEOUT_MS = 1000

/**
 * A duplicate connection is closed after this time, by which both ends use the other connection.
 */
export const DUPLICATE_CONNECTION_MS = 1000

assert(CHANNEL_LOW_WATER_BYTES < CHANNEL_HIGH_WATER_BYTES)
assert(CHANNEL_HIGH_WATER_BYTES + 2 * FRAME_BYTES_MAX <= CHANNEL_QUEUE_BYTES_MAX)
assert(UNAUTHENTICATED_LIMITS.timeoutMs > DIAL_TIMEOUT_MS + HANDSHAKE_TIMEOUT_MS)
assert(2 * LINK_HIGH_WATER_BYTES < LINK_QUEUE_BYTES_MAX)
assert(STREAMS_PER_CONNECTION_MAX < SESSION_STREAMS_MAX)
assert(UNAUTHENTICATED_LIMITS.totalMax < CONNECTIONS_MAX)
assert(HANDSHAKE_FRAME_BYTES_MAX <= FRAME_BYTES_MAX)
assert(REDIAL_MIN_MS < REDIAL_MAX_MS && PROCESS_GONE_REDIAL_MS < PROCESS_GONE_WINDOW_MS)
assert(LOOKUP_TIMEOUT_MS < DIAL_TIMEOUT_MS)

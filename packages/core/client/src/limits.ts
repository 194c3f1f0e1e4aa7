// Limits and intervals of the driver.

import type { Backoff } from '@quorumlite/runtime'
import {
  INLINE_PARAMETERS_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  CHUNK_CREDIT_MAX,
  ROW_BYTES_MAX,
  STREAM_REQUESTS_MAX,
  UPLOADS_PER_STREAM_MAX,
} from '@quorumlite/wire'
import assert from 'node:assert'

export const OPERATION_TIMEOUT_MS = 10_000
/** An import fails if it makes no progress for this long. It may have to wait for a long write. */
export const IMPORT_TIMEOUT_MS = 600_000
/**
 * The default timeout of a migration. It may rebuild a large table, and may first have to wait
 * for the migration of another process.
 */
export const MIGRATION_TIMEOUT_MS = 3_600_000
/** How long the driver asks for the outcome of a write after its deadline. */
export const OUTCOME_GRACE_MS = 3000
/** How long one node may take to report an outcome. After that the current leader is asked. */
export const OUTCOME_ATTEMPT_MS = 5000

/**
 * A session expires this long after its last entry in the log. A client that was disconnected for
 * longer cannot learn its last outcomes.
 */
export const SESSION_TTL_MS = 600_000
/**
 * When this fraction of a session's lifetime has passed without a confirmed renewal, the session
 * may have expired, so new writes first renew or replace it.
 */
export const SESSION_RECHECK_RATIO = 0.8
/** How long writes wait for the renewal of such a session before a new one is opened. */
export const SESSION_CHECK_MS = 1000

/**
 * The maximum number of writes, reads and BEGINs in flight on one connection. The rest of the
 * node's limit is reserved for requests that complete or cancel others.
 */
export const CONNECTION_REQUESTS_MAX: number = STREAM_REQUESTS_MAX - 256

/**
 * Once `OUTSTANDING_REQUESTS_MAX` writes are pending, a database may still have this many of its
 * own. The other pending writes may all be waiting for one long write to another database.
 */
export const RESERVED_WRITES = 32
export const WRITES_MAX: number = 2 * OUTSTANDING_REQUESTS_MAX

/**
 * The maximum number of BEGINs of concurrent transactions in flight for one database. When the
 * leader is at its limit of transactions, only this many keep retrying.
 */
export const CONCURRENT_BEGINS_MAX = 16

/**
 * After holding the write lock for this long, a client starts no more transactions under that
 * grant. This bounds the wait for other clients, database moves and leadership transfers.
 */
export const GRANT_MS = 25
/** The timeouts for fetching a missing page, from the node on this machine and from the leader. */
export const LOCAL_FETCH_MS = 200
export const LEADER_FETCH_MS = 1_000
/**
 * A transaction's log is held back so that it can share a commit with later transactions in the
 * same grant, until they have been idle for this long. It is sent immediately if no transaction
 * follows.
 */
export const LOG_DELAY_MS = 3
/**
 * Pipelining is disabled for a database for this long after a grant fails. If the database is full,
 * each transaction then receives that error, instead of being lost because it saw a rejected
 * transaction's changes.
 */
export const FAILED_GRANT_PAUSE_MS = 1_000
/**
 * A transaction that is still open in the calling thread after this time continues on a node, which
 * then enforces its timeout and shows it in `activity`.
 */
export const LOCAL_TRANSACTION_MS = 250

/**
 * A connection with requests in flight sends a probe when it has received nothing for this long.
 */
export const SILENCE_MS = 400
/**
 * If the probe is not answered within this time, the client asks the other nodes whether there is a
 * new leader.
 */
export const PROBE_OVERDUE_MS = 300
/**
 * If an overdue probe stays unanswered for this much longer, the connection is aborted. TCP would
 * take minutes to notice a machine that has lost power.
 */
export const PROBE_TIMEOUT_MS = 2300

/** While a transaction holds a write lock, its connection sends a probe at this interval. */
export const KEEP_ALIVE_MS = 500

/**
 * The backoff after a failed dial to a member that the leader has marked as unreachable.
 * Deployments leave dozens of such members behind for an hour, and many callers query every member.
 */
export const AWAY_REDIAL_MS = 10_000

/** How long a connection attempt may take before the next node is tried. */
export const CONNECT_ATTEMPT_MS = 400
/**
 * How long a connection attempt may take before the next address of the same host name is tried.
 * RFC 8305 recommends this delay.
 */
export const NEXT_ADDRESS_MS = 250
/**
 * How long a direct connection attempt may take before other members are asked to relay a
 * connection. It is shorter than `SEARCH_ROUND_MS`.
 */
export const RELAY_AFTER_MS = 700
/**
 * When the leader's answer to a probe has been overdue for this long, the client tries to reach it
 * through other members.
 */
export const RELAY_SILENT_AFTER_MS = 800
/**
 * How long one search for the leader lasts. Then nodes that could not be reached are tried again.
 */
export const SEARCH_ROUND_MS = 1000
/**
 * A node that knows no leader may delay its status for this long, so that it can report a new
 * leader as soon as one is elected. It is shorter than `SEARCH_ROUND_MS`.
 */
export const ELECTION_WAIT_MS = 800
/** The backoff between request attempts. */
export const RETRY_BACKOFF: Backoff = { firstMs: 20, maxMs: 500 }
/**
 * The backoff between leader searches. It can delay the discovery of a new leader by the same
 * amount.
 */
export const SEARCH_BACKOFF: Backoff = { firstMs: 20, maxMs: 200 }
/**
 * Calls fail after this time without a majority: two election timeouts, with the default timing of
 * nodes.
 */
export const MAJORITY_WAIT_MS = 2000
export const STATUS_TIMEOUT_MS = 2000
/**
 * For this long after a leader could not be reached, other nodes' reports that it leads are
 * ignored.
 */
export const SUSPICION_MS = 1000
/**
 * For this long after a read has failed because of a node's state or connection, reads prefer the
 * other nodes.
 */
export const AVOID_READER_MS = 10_000
/**
 * Connections to the other members are opened this long after the client has connected, so that
 * services that start together do not all connect at once.
 */
export const CONNECT_TO_FOLLOWERS_DELAY_MS = 1000
/** The interval at which the list of members is refreshed. */
export const MEMBERS_REFRESH_MS = 30_000
/**
 * When the node that announces new members is lost, another one is asked after this time. The
 * failover of the application's calls comes first.
 */
export const FOLLOW_AGAIN_MS = 500
/**
 * The interval at which the list of members is refreshed while only one member is known, or none
 * answers.
 */
export const LONE_MEMBER_REFRESH_MS = 1_000

/**
 * The pause before a refused statement of a transaction is sent again. It is short, because the
 * transaction is idle meanwhile.
 */
export const STEP_RETRY_MS = 100

export const ROWS_BYTES_MAX: number = 128 * 1024 * 1024

/** The default number of chunks that a node may send ahead of a stream's reader. */
export const STREAM_WINDOW = 8

/** Statements and batches above this size are uploaded in chunks before their request is sent. */
export const INLINE_BATCH_BYTES: number = 1024 * 1024

/** A chunk of `executeMany` ends with this many rows, or with the row that reaches this size. */
export const BULK_CHUNK_ROWS = 4096
export const BULK_CHUNK_BYTES: number = 512 * 1024

export const UPLOAD_CHUNK_BYTES: number = 256 * 1024
export const UPLOAD_CHUNKS_IN_FLIGHT = 4
/**
 * The client keeps up to this many bytes of a source that can be read only once, in case its upload
 * has to start again.
 */
export const UPLOAD_KEPT_BYTES_MAX: number = 32 * 1024 * 1024
/**
 * Only this many uploads of one import count as progress and renew its deadline. Otherwise an
 * import could keep restarting forever.
 */
export const IMPORT_UPLOADS_MAX = 4

/**
 * The limits for concurrent uploads on one connection, which add up to what a node accepts.
 * Statements of transactions have their own limit, because a write that holds an upload slot may be
 * waiting for the transaction whose statement needs one.
 */
export const STEP_UPLOADS_MAX = 1
export const WRITE_UPLOADS_MAX: number = UPLOADS_PER_STREAM_MAX - STEP_UPLOADS_MAX

/**
 * The maximum number of concurrent connection attempts of all clients in a process. A handshake
 * takes tens of milliseconds of CPU time at each end, so hundreds at once would all time out
 * and start again.
 */
export const DIALS_MAX = 8

/**
 * How long closing waits for the outcomes of pending writes, and then for the sessions to be
 * closed.
 */
export const CLOSE_OUTCOMES_MS = 2000
export const CLOSE_SESSIONS_MS = 1000

assert(WRITES_MAX < CONNECTION_REQUESTS_MAX, 'a full window of writes leaves capacity for reads')
assert(INLINE_BATCH_BYTES <= INLINE_PARAMETERS_BYTES_MAX)
assert(ROWS_BYTES_MAX > ROW_BYTES_MAX, 'a query can return the largest row')
assert(CONNECTION_REQUESTS_MAX < STREAM_REQUESTS_MAX)
assert(STREAM_WINDOW <= CHUNK_CREDIT_MAX, 'nodes accept the default window')

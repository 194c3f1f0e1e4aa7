// Limits and intervals of the driver.

import {
  INLINE_PARAMETERS_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  CHUNK_CREDIT_MAX,
  ROW_BYTES_MAX,
  STREAM_REQUESTS_MAX,
  UPLOADS_PER_STREAM_MAX,
  TRANSACTIONS_PER_STREAM_MAX,
} from '@quorumlite/wire'
import assert from 'node:assert'

/** The id of the only Raft group. */
export const GROUP = 1

export const OPERATION_TIMEOUT_MS = 10_000
/** For how long an import may make no progress. It may wait for a long write. */
export const IMPORT_TIMEOUT_MS = 600_000
/** A migration may rebuild a large table, and may first wait for that of another process. */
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
/** After this part of its lifetime without a confirmed renewal a session may have expired: new writes use a new one. */
export const SESSION_DOUBT_RATIO = 0.8

/** Writes, reads and BEGINs in flight on one connection. The rest is reserved for requests that complete or cancel others. */
export const CONNECTION_REQUESTS_MAX: number = STREAM_REQUESTS_MAX - 256

/** Beyond `OUTSTANDING_REQUESTS_MAX` writes, a database gets only so many: the others may all wait for one long write. */
export const RESERVED_WRITES = 32
export const WRITES_MAX: number = 2 * OUTSTANDING_REQUESTS_MAX

/** BEGINs that wait at the leader for one database. The rest of its limit is for transactions that are open or cancelled. */
export const WAITING_BEGINS_MAX: number = TRANSACTIONS_PER_STREAM_MAX / 2

/** BEGINs of concurrent transactions in flight for one database. Above the leader's limit, so many try again. */
export const CONCURRENT_BEGINS_MAX = 16

/** A connection with requests in flight that has received nothing for this long is probed ... */
export const SILENCE_MS = 400
/** ... after this much longer without an answer, the other nodes are asked for a new leader ... */
export const PROBE_OVERDUE_MS = 300
/** ... and after this much longer, it is aborted. TCP would take minutes to notice a machine without power. */
export const PROBE_TIMEOUT_MS = 2300

/** While a transaction holds a writer, its connection sends a probe at this interval. */
export const KEEP_ALIVE_MS = 500

/** How long a connection attempt may take before the next node is tried. */
export const CONNECT_ATTEMPT_MS = 400
/** The same for the addresses of one name. It is the delay that RFC 8305 recommends. */
export const NEXT_ADDRESS_MS = 250
/** How long a direct connection to a member may take before other members are asked to forward one. Less than a search round. */
export const RELAY_AFTER_MS = 700
/** A leader that is late with its answer to a probe is called through other members after this much longer. */
export const RELAY_SILENT_AFTER_MS = 800
/** How long one search for the leader lasts. Then nodes that could not be reached are tried again. */
export const SEARCH_ROUND_MS = 1000
/** How long a node without a known leader delays its answer, to report a new leader at once. Less than a search round. */
export const ELECTION_WAIT_MS = 800
/** The longest pause between two searches. A new leader may be found that much later. */
export const SEARCH_PAUSE_MAX_MS = 200
/** Calls fail after this time without a majority: two election timeouts, with the default timing of nodes. */
export const MAJORITY_WAIT_MS = 2000
export const STATUS_TIMEOUT_MS = 2000
/** For this long after a leader could not be reached, other nodes' reports that it leads are ignored. */
export const SUSPICION_MS = 1000
/** For this long after a node has refused a read or lost it, reads prefer the other nodes. */
export const AVOID_READER_MS = 10_000
/** Spare connections are opened this long after start, so that services that start together do not all connect at once. */
export const SPARE_CONNECTIONS_DELAY_MS = 1000
/** How often the list of members is refreshed ... */
export const MEMBERS_REFRESH_MS = 30_000
/** ... and while only one member is known, or none answers. */
export const LONE_MEMBER_REFRESH_MS = 1_000

/** The pause before a refused statement of a transaction is sent again. It is short, because the transaction is idle meanwhile. */
export const STEP_RETRY_MS = 100

export const ROWS_BYTES_MAX: number = 128 * 1024 * 1024

/** Chunks of a stream that are sent ahead of the reader. */
export const STREAM_WINDOW = 8

/** Larger statements and batches are uploaded first. */
export const INLINE_BATCH_BYTES: number = 1024 * 1024

/** A chunk of `executeMany` ends with this many rows, or with the row that reaches this size. */
export const BULK_CHUNK_ROWS = 4096
export const BULK_CHUNK_BYTES: number = 512 * 1024

export const UPLOAD_CHUNK_BYTES: number = 256 * 1024
export const UPLOAD_CHUNKS_IN_FLIGHT = 4
/** So much of a source that can be read only once is kept, in case its upload has to start again. */
export const UPLOAD_KEPT_BYTES_MAX: number = 32 * 1024 * 1024
/** Further uploads of one import do not count as progress: otherwise it could start again for ever. */
export const IMPORT_UPLOADS_MAX = 4

/**
 * Concurrent uploads on one connection; together as many as a node accepts. Statements of
 * transactions have their own limit: a write may wait for the transaction whose statement is being
 * uploaded.
 */
export const STEP_UPLOADS_MAX = 1
export const WRITE_UPLOADS_MAX: number = UPLOADS_PER_STREAM_MAX - STEP_UPLOADS_MAX

/**
 * Concurrent connection attempts of all clients in a process. A handshake takes tens of
 * milliseconds of processor time at each end: hundreds at once would all time out, and start again.
 */
export const DIALS_MAX = 8

/** How long closing waits for the outcomes of pending writes, and then for the sessions to be closed. */
export const CLOSE_OUTCOMES_MS = 2000
export const CLOSE_SESSIONS_MS = 1000

assert(WRITES_MAX < CONNECTION_REQUESTS_MAX, 'a full window of writes leaves capacity for reads')
assert(INLINE_BATCH_BYTES <= INLINE_PARAMETERS_BYTES_MAX)
assert(ROWS_BYTES_MAX > ROW_BYTES_MAX, 'a query can return the largest row')
assert(CONNECTION_REQUESTS_MAX < STREAM_REQUESTS_MAX)
assert(STREAM_WINDOW <= CHUNK_CREDIT_MAX, 'nodes accept the default window')

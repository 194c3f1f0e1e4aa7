// The limits of messages and stored data. They are in one file because they depend on each other;
// `LIMIT_RELATIONS` states how, and is checked when the module loads.

import assert from 'node:assert'

const KIB = 1024
const MIB = 1024 * KIB

/** The page size of all databases. */
export const PAGE_BYTES: number = 4 * KIB

/** A frame is a u32 length and that many bytes. */
export const FRAME_HEADER_BYTES = 4
/** The largest body of a frame. The stream of a peer that announces more is aborted. */
export const FRAME_BYTES_MAX: number = 16 * MIB
/** Space for the fields of a message around its payload: names, addresses, numbers, lengths. */
export const MESSAGE_OVERHEAD_BYTES_MAX: number = 64 * KIB
/**
 * The maximum number of strings, byte fields and nested messages in one frame. It limits what
 * decoding can allocate besides the frame.
 */
export const FRAME_FIELDS_MAX: number = 1024 * KIB

/**
 * The maximum size of the encoded page records in one log entry. A larger commit is split into
 * fragments of this size.
 */
export const ENTRY_PAGES_BYTES_MAX: number = 1 * MIB
/** The maximum size of the results that one log entry records. */
export const RECORDED_RESULT_BYTES_MAX: number = 1 * MIB
/** The length of the ID with which an HTTP client keeps a request from running twice. */
export const REQUEST_ID_CHARS_MAX = 64
/**
 * The largest result of a write that the cluster stores for a retry. A larger one is only sent to
 * the client.
 */
export const KEPT_RESULT_BYTES_MAX: number = 64 * KIB
/**
 * A result of a write, or of a statement in a transaction, that exceeds this size is sent in parts
 * of this size.
 */
export const RESULT_PART_BYTES: number = 1 * MIB
/** The highest value of the limit `resultBytesMax`. */
export const RESULT_BYTES_MAX: number = 1024 * MIB
/** Longer error messages are truncated. */
export const FAILURE_MESSAGE_CHARS_MAX = 8192
/**
 * The maximum size of the data of one log entry. It follows from the limits for pages and results.
 */
export const ENTRY_BYTES_MAX: number = 3 * MIB
/** The maximum size of the entries in one Raft message, unless the first alone is larger. */
export const MESSAGE_BYTES_MAX: number = 1 * MIB
/** A frame of Raft messages ends with the message that reaches this size. */
export const RAFT_FRAME_BYTES: number = 2 * MIB
/**
 * The maximum number of bytes that are queued for one peer. Further frames are dropped, which Raft
 * tolerates.
 */
export const PEER_QUEUE_BYTES_MAX: number = 8 * MIB

/** The maximum size of the encoded page records of one transaction, over all its fragments. */
export const TRANSACTION_BYTES_MAX: number = 256 * MIB

/**
 * The maximum number of writes of one session that are not completed, or whose result the client
 * has not acknowledged.
 */
export const OUTSTANDING_REQUESTS_MAX = 256
/**
 * The maximum number of writes that are sent as one request, and the maximum size of their
 * statements.
 */
export const COALESCED_WRITES_MAX: number = OUTSTANDING_REQUESTS_MAX
export const COALESCED_WRITES_BYTES_MAX: number = 128 * KIB
/** The maximum number of requests in flight on one client stream. */
export const STREAM_REQUESTS_MAX = 1024
/**
 * How many write transactions of one client stream may hold or wait for the write lock of one database.
 */
export const TRANSACTIONS_PER_STREAM_MAX = 8
/**
 * The maximum number of unanswered statements in one transaction. The driver sends several only when
 * it runs a transaction again.
 */
export const STEPS_PER_TRANSACTION_MAX = 4
/**
 * The counterpart of `TRANSACTIONS_PER_STREAM_MAX` for concurrent transactions, which are counted
 * separately.
 */
export const CONCURRENT_TRANSACTIONS_MAX = 64
/**
 * The connections of the calling thread for concurrent transactions. Each may pin another version, of which a
 * store shows at most 128 to other threads.
 */
export const PRIVATE_CONNECTIONS_MAX = 64
/**
 * The maximum size of one encoded client request, with statements and parameters. Larger batches
 * are uploaded in chunks.
 */
export const REQUEST_BYTES_MAX: number = 12 * MIB
/**
 * The maximum size of the parameters of a query, and of a batch or a transaction's statement that
 * is not uploaded.
 */
export const INLINE_PARAMETERS_BYTES_MAX: number = 8 * MIB
/** The maximum encoded size of an uploaded batch, or of an uploaded statement of a transaction. */
export const UPLOADED_BATCH_BYTES_MAX: number = 128 * MIB
/** The maximum number of concurrent uploads on one client stream. */
export const UPLOADS_PER_STREAM_MAX = 4
export const SQL_TEXT_BYTES_MAX: number = 1 * MIB
/** The maximum size of one text or blob. */
export const VALUE_BYTES_MAX: number = 64 * MIB
/** SQLITE_MAX_VARIABLE_NUMBER of a stock build. */
export const PARAMETERS_MAX = 32_766
export const BATCH_STATEMENTS_MAX = 4096
/** SQLITE_MAX_COLUMN of a stock build. */
export const COLUMNS_MAX = 2000

/** Rows are sent in chunks of about this size. */
export const ROWS_CHUNK_BYTES: number = 256 * KIB
/** Larger rows are split into chunks of this size. */
export const ROWS_CHUNK_BYTES_MAX: number = 1 * MIB
/** The number of chunks for cells of this size. */
export function rowChunkCount(bytes: number): number {
  return Math.max(1, Math.ceil(bytes / ROWS_CHUNK_BYTES_MAX))
}
/** The maximum size of one row with all its values (SQLITE_LIMIT_LENGTH). */
export const ROW_BYTES_MAX: number = 72 * MIB
/** The maximum number of chunks of one response that a node sends ahead of the reader. */
export const CHUNK_CREDIT_MAX = 64
/** The maximum size of a chunk of an exported database file. */
export const EXPORT_CHUNK_BYTES_MAX: number = 256 * KIB
/**
 * The maximum number of pages in one frame of a snapshot. They take only 256 KiB, so that
 * heartbeats are not delayed.
 */
export const SNAPSHOT_FRAME_PAGES_MAX = 64
/** The maximum number of pages that one request of a page cache may prefetch. */
export const PREFETCH_PAGES_MAX = 64

export const DATABASE_NAME_CHARS_MAX = 64
/**
 * The maximum number of databases in a cluster. It is checked when an entry is applied, so it has
 * to be the same on all nodes.
 */
export const DATABASES_MAX = 10_000

/**
 * The maximum number of principals, grants and tokens together. The list of all of them fits into
 * one frame.
 */
export const ACCESS_RECORDS_MAX = 100_000
/** The maximum number of table grants and revocations that a principal has for one database. */
export const TABLE_GRANTS_MAX = 5_000
/** The default and the highest size limit of a database: 1 TiB, which four levels of a page map reach. */
export const DATABASE_PAGES_MAX: number = 2 ** 28 - 1
/** The maximum number of members in a cluster. */
export const MEMBERS_MAX = 64

/** How many cluster secrets a node or a client may have at the same time. A rotation needs two. */
export const SECRETS_MAX = 4

/** How many rotations of its key a node can prove to a member that has missed them. */
export const KEY_ROTATIONS_MAX = 64

const RAFT_FRAME_MAX =
  RAFT_FRAME_BYTES + MESSAGE_BYTES_MAX + ENTRY_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX

/** Conditions between the limits, with their reasons. */
export const LIMIT_RELATIONS: readonly { readonly holds: boolean; readonly because: string }[] = [
  {
    holds:
      ENTRY_PAGES_BYTES_MAX + RECORDED_RESULT_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX <=
      ENTRY_BYTES_MAX,
    because: 'an entry has to hold a whole fragment and a whole result',
  },
  {
    holds: PAGE_BYTES + RECORDED_RESULT_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX <= ENTRY_BYTES_MAX,
    because: 'the entry that creates a database has its first page',
  },
  {
    holds: FAILURE_MESSAGE_CHARS_MAX * 3 < MESSAGE_OVERHEAD_BYTES_MAX,
    because: 'a failure has to fit where a result does',
  },
  {
    holds: RAFT_FRAME_MAX <= FRAME_BYTES_MAX,
    because: 'an almost full frame must have room for the largest message',
  },
  {
    holds: RAFT_FRAME_MAX <= PEER_QUEUE_BYTES_MAX,
    because: 'the largest frame has to fit into an empty queue',
  },
  {
    holds: REQUEST_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    because: 'a client request must fit into a frame',
  },
  {
    holds:
      INLINE_PARAMETERS_BYTES_MAX + SQL_TEXT_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX <=
      REQUEST_BYTES_MAX,
    because: 'the longest statement with the largest parameters has to fit into a request',
  },
  {
    holds:
      VALUE_BYTES_MAX + SQL_TEXT_BYTES_MAX + PARAMETERS_MAX * 12 + MESSAGE_OVERHEAD_BYTES_MAX <=
      UPLOADED_BATCH_BYTES_MAX,
    because: 'the longest statement with the largest value has to fit into an upload',
  },
  {
    holds: UPLOADED_BATCH_BYTES_MAX <= TRANSACTION_BYTES_MAX,
    because: 'written pages take at least as much as the uploaded values',
  },
  {
    holds: VALUE_BYTES_MAX + COLUMNS_MAX * 12 <= ROW_BYTES_MAX,
    because: 'a row must have room for the largest value plus small values in its other columns',
  },
  {
    holds:
      ROWS_CHUNK_BYTES_MAX + COLUMNS_MAX * 1024 + MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    because: 'a chunk of rows, with its column names, has to fit into a frame',
  },
  {
    holds: ROWS_CHUNK_BYTES <= ROWS_CHUNK_BYTES_MAX,
    because: 'only large rows are split',
  },
  {
    holds:
      Math.max(RECORDED_RESULT_BYTES_MAX, RESULT_PART_BYTES) + MESSAGE_OVERHEAD_BYTES_MAX <=
      FRAME_BYTES_MAX,
    because: 'a stored result and a part of a result have to fit into a frame',
  },
  {
    holds:
      EXPORT_CHUNK_BYTES_MAX % PAGE_BYTES === 0 &&
      EXPORT_CHUNK_BYTES_MAX + MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    because: 'a chunk of an export is a number of whole pages and has to fit into a frame',
  },
  {
    holds:
      SNAPSHOT_FRAME_PAGES_MAX * (PAGE_BYTES + 16) + MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    because: 'the pages of a snapshot frame must fit into it',
  },
  {
    holds: BATCH_STATEMENTS_MAX * 4 < FRAME_FIELDS_MAX,
    because: 'a full batch has to be decodable',
  },
  {
    holds:
      DATABASES_MAX * (DATABASE_NAME_CHARS_MAX + 64) + MESSAGE_OVERHEAD_BYTES_MAX <=
        FRAME_BYTES_MAX && DATABASES_MAX * 8 < FRAME_FIELDS_MAX,
    because: 'a full list of databases has to fit into a frame and be decodable',
  },
  {
    holds: MEMBERS_MAX * MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    because: 'a full list of members has to fit into a frame',
  },
]

for (const { holds, because } of LIMIT_RELATIONS) assert(holds, `limits: ${because}`)

/** How long a write transaction may stay open if its caller sets no time. */
export const TRANSACTION_DEFAULT_MS = 30_000
/** The duration that a BEGIN requests in order to stay open for as long as the node allows. */
export const LONGEST_TRANSACTION: number = Number.MAX_SAFE_INTEGER

/** The maximum number of other databases that one read may attach (SQLITE_MAX_ATTACHED). */
export const ATTACHED_DATABASES_MAX = 10

/** The number of term starts that the replicated state retains. */
export const TERM_STARTS_MAX = 256

/**
 * A cluster restored from an archive gets a new ID that ends with this many bytes of the original
 * ID. This lets the archive distinguish a cluster's descendants from unrelated clusters.
 */
export const CLUSTER_FAMILY_BYTES = 8

/**
 * A new timeline raises the log index, the term and the id counters by this much, past all values
 * that the lost nodes may have used. The id of a session is a log index, so a client of the old
 * timeline cannot receive the results of a client of the new one.
 */
export const TIMELINE_GAP: number = 2 ** 32

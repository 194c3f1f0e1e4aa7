// The table of all error codes, with their hints. docs/reference/errors.md is generated from it.

/**
 * All error codes. They are part of the protocol: never change the meaning of one.
 * - `retryable`: the same call may succeed later, here or at another node.
 * - `hint`: what a person can do about it. An error may have a more specific one.
 */
export const ERROR_CODES = {
  // Availability.
  NOT_LEADER: {
    retryable: true,
    hint: 'Ask the leader. The driver does this automatically if it knows an address of the leader.',
  },
  NO_LEADER: {
    retryable: true,
    hint: "Wait for an election. If it lasts, check that a majority of the voters is up and reachable. If it is lost for good, see 'quorumlite recover --help'.",
  },
  UNAVAILABLE: {
    retryable: true,
    hint: 'Check that the addresses are right, that the nodes are up, and that the network allows connections to them.',
  },
  NODE_STALLED: {
    retryable: true,
    hint: 'Read from another node: the driver does so unless readFrom names this one. Check its disk, or restart it if its disk works.',
  },
  TIMEOUT: {
    retryable: true,
    hint: 'Raise the timeout (`timeoutMs`, `--timeout-ms`), or reduce the load of the cluster.',
  },
  ABORTED: { retryable: false, hint: 'The signal of the caller aborted this call.' },
  CLOSED: {
    retryable: false,
    hint: 'Open a new one. This one was closed before or during the call.',
  },
  INTERRUPTED: {
    retryable: false,
    hint: 'Make the statement cheaper, for example by an index, or raise the limit that the message names. In a transaction, use `long: true`.',
  },
  CANCELLED: {
    retryable: false,
    hint: 'It was ended with `quorumlite cancel`, and has changed nothing. Ask the operator before you repeat it.',
  },
  PARTIALLY_APPLIED: {
    retryable: false,
    hint: 'The members or clusters that the message names have not made the change yet. Start or repair them, and repeat the call.',
  },
  ENGINE_FAILED: {
    retryable: false,
    hint: 'The request changed nothing, and the node recovers by itself. Do not repeat the statement: report it as a bug.',
  },
  TOO_MANY_REQUESTS: {
    retryable: true,
    hint: 'Wait for earlier requests to be answered before sending more.',
  },

  // Protocol and authentication.
  MALFORMED: {
    retryable: false,
    hint: 'The other side uses another protocol, or the bytes were corrupted.',
  },
  FRAME_TOO_LARGE: {
    retryable: false,
    hint: 'Send less at once: fewer statements or smaller values.',
  },
  PROTOCOL_VERSION: {
    retryable: false,
    hint: 'Upgrade the older side. The two have no common protocol version.',
  },
  UPGRADE_REQUIRED: {
    retryable: false,
    hint: 'Finish the upgrade of all nodes. `quorumlite status` shows which ones hold the cluster version back.',
  },
  AUTHENTICATION_FAILED: {
    retryable: false,
    hint: 'Use the secret of this cluster. The two sides have different ones.',
  },
  WRONG_CLUSTER: {
    retryable: false,
    hint: 'The address belongs to a node of another cluster. If the cluster was restored, connect again.',
  },
  WRONG_TIMELINE: {
    retryable: true,
    hint: 'Start the nodes of the timeline that this client has seen. If that one was given up, connect again: writes may be missing.',
  },
  TIMELINE_CHANGED: {
    retryable: false,
    hint: 'The cluster was recovered or restored, and writes that were seen before may be missing. Read again without the old position.',
  },
  WRONG_PEER: {
    retryable: false,
    hint: 'Correct the peer id in the address. The node there has another one.',
  },
  REMOVED: {
    retryable: false,
    hint: 'This node was removed from the cluster: empty its data directory and let it join again.',
  },
  STORAGE_ID_MISMATCH: {
    retryable: false,
    hint: 'This key was used with another data directory: delete it and join again with a new one.',
  },
  DUPLICATE_NODE: {
    retryable: false,
    hint: 'A data directory was copied, and both run. Give the copy `peers` that name no node of the original cluster. To add a member, start with an empty directory.',
  },
  SPLIT_BRAIN: {
    retryable: false,
    hint: 'Keep the node or cluster whose data you need. Stop the other nodes, move their data directories away, and start each with an empty data directory. If the clusters are meant to be separate, correct `peers`. See docs/guides/troubleshooting.md#split-brain.',
  },

  // Access control.
  PERMISSION_DENIED: {
    retryable: false,
    hint: 'Use a token of another principal, or ask an administrator for the role: `quorumlite principals grant`.',
  },
  NOT_FOUND: {
    retryable: false,
    hint: 'Correct the name or the id of the principal, grant, token or activity, unless it was removed before.',
  },

  // Statements and their values.
  SQL_ERROR: {
    retryable: false,
    hint: 'SQLite refused the statement. The message is from SQLite.',
  },
  STATEMENT_REFUSED: {
    retryable: false,
    hint: 'This statement would affect other requests and is not allowed on a shared connection.',
  },
  INVALID_PARAMETER: {
    retryable: false,
    hint: 'Give exactly one value for each parameter of the statement: null, a number, a bigint, a boolean, a string, a Uint8Array or a Float32Array.',
  },
  INTEGER_OUT_OF_RANGE: {
    retryable: false,
    hint: "Ask for integers as 'bigint' or 'mixed'; SQLite's integers have 64 bits.",
  },
  INVALID_ARGUMENT: { retryable: false, hint: 'Correct the argument that the message names.' },
  RESULT_TOO_LARGE: {
    retryable: false,
    hint: 'Return fewer or smaller rows. Read large results with stream().',
  },
  TRANSACTION_TOO_LARGE: { retryable: false, hint: 'Write less in one transaction.' },

  // Constraints, named as SQLite's extended result codes.
  CONSTRAINT_UNIQUE: {
    retryable: false,
    hint: 'Another row has these values. Change them, or use ON CONFLICT.',
  },
  CONSTRAINT_PRIMARYKEY: {
    retryable: false,
    hint: 'Another row has this key. Change it, or use ON CONFLICT.',
  },
  CONSTRAINT_FOREIGNKEY: {
    retryable: false,
    hint: 'Insert parents before their children, and delete children before their parents.',
  },
  CONSTRAINT_NOTNULL: { retryable: false, hint: 'Give the column a value.' },
  CONSTRAINT_CHECK: { retryable: false, hint: 'Give values that satisfy the CHECK constraint.' },
  CONSTRAINT_DATATYPE: {
    retryable: false,
    hint: 'The table is STRICT: give a value of the type of the column.',
  },
  CONSTRAINT_TRIGGER: {
    retryable: false,
    hint: 'A trigger refused the change. The message is from its RAISE().',
  },
  CONSTRAINT: {
    retryable: false,
    hint: 'Correct the values. They violate a constraint, usually of a virtual table.',
  },

  // Databases.
  DATABASE_NOT_FOUND: {
    retryable: false,
    hint: 'Correct the name, or create the database with `createDatabase` or `quorumlite databases create`.',
  },
  DATABASE_EXISTS: {
    retryable: false,
    hint: 'Choose another name, or create it with ifNotExists.',
  },
  LIMIT_REACHED: {
    retryable: false,
    hint: 'Drop some databases, or spread them over a fleet of clusters: see docs/guides/fleet.md. The other limits are those of members, and of principals, grants and tokens.',
  },
  DATABASE_MOVED: {
    retryable: false,
    hint: 'Another cluster of the fleet has the database. A client that has connected before the fleet existed has to connect again, and then follows it. `db.local` reads only the databases of its own cluster.',
  },
  DATABASES_APART: {
    retryable: false,
    hint: 'A read attaches only databases of its own cluster, and global ones. Mark the attached database with `setGlobal`, or pin both to one cluster.',
  },
  DATABASE_BUSY: {
    retryable: false,
    hint: 'A transaction or a long write did not end in time. Move the database later, or with `force`, which ends them.',
  },
  PLACEMENT_CHANGED: {
    retryable: false,
    hint: 'Another change of the fleet came first. `quorumlite fleet status` shows the present state.',
  },
  MOVE_FAILED: {
    retryable: false,
    hint: 'The database has stayed where it was, and has lost nothing. Remove the cause that the message names, and move it again.',
  },
  FLEET_REQUIRED: {
    retryable: false,
    hint: 'This concerns all clusters of the fleet. Do it through `ql.client`, or through a client from `connect` that has connected since the fleet exists.',
  },
  DATABASE_FULL: {
    retryable: false,
    hint: 'Delete rows and VACUUM, or raise the limit of its size.',
  },
  MEMORY_LOW: {
    retryable: false,
    hint: 'Raise memoryBytesMax if it was lowered, write less in one transaction, or use fewer databases at once. Nothing was lost.',
  },
  UNSUPPORTED_DATABASE_FILE: {
    retryable: false,
    hint: 'Import an SQLite 3 file with 4096-byte pages in UTF-8 (VACUUM INTO writes one).',
  },
  INVALID_MIGRATIONS: {
    retryable: false,
    hint: 'Begin the name of each migration with a number, like 001-create-accounts.sql.',
  },

  // Transactions and exactly-once.
  TRANSACTION_LOST: {
    retryable: true,
    hint: 'Run the transaction again: nothing was committed. Usually the leader has changed.',
  },
  TRANSACTION_CONFLICT: {
    retryable: true,
    hint: 'Run the transaction again: nothing was committed. One that holds the writer conflicts only in a deadlock.',
  },
  TRANSACTION_ROLLED_BACK: {
    retryable: false,
    hint: 'Nothing was committed. OR ROLLBACK, RAISE(ROLLBACK) and exceeded limits end the whole transaction: correct the statement that failed.',
  },
  TRANSACTION_TIMEOUT: {
    retryable: true,
    hint: 'The transaction was rolled back. Make it shorter, or ask for more time with its option `timeoutMs`.',
  },
  NOT_EXECUTED: { retryable: true, hint: 'Send the request again. It had no effect.' },
  OUTCOME_UNKNOWN: {
    retryable: false,
    hint: 'The request may or may not have been executed. Ask for its outcome with the handle in `details`.',
  },
  RESULT_NOT_KEPT: {
    retryable: false,
    hint: 'Do not repeat the write: it is committed. Its first response was lost, so read the rows with a query.',
  },
  SESSION_EXPIRED: {
    retryable: false,
    hint: 'Check the effect of the last writes. The client sent nothing for longer than the lifetime of its session, or the cluster was recovered.',
  },
  NUMBER_TOO_OLD: {
    retryable: false,
    hint: 'Check the effect of the write. Its result is no longer stored, because the client has acknowledged it, or a copy of the client from a VM snapshot has.',
  },

  // Reads.
  SNAPSHOT_TOO_OLD: {
    retryable: true,
    hint: 'Run the read again, in smaller parts. It took longer than its snapshot is kept.',
  },
  POSITION_TOO_OLD: {
    retryable: false,
    hint: 'Read the changed pages with pages(), and continue after the position of its catalog. Nodes keep commits for commitHistoryMs.',
  },
  STALE: {
    retryable: true,
    hint: 'Ask another node, or allow staler reads. This one had no recent contact to a leader.',
  },

  // The change feed.
  CHANGES_NOT_ENABLED: {
    retryable: false,
    hint: 'Turn the change feed of the database on: `enableChanges(db)`, or `quorumlite changes enable`.',
  },
  CURSOR_INVALID: {
    retryable: false,
    hint: "The changes after the cursor are deleted, or it is of another database, or of this one before it was loaded, restored, created again or had its feed disabled. Start again with a snapshot (`after: 'snapshot'`, `--after snapshot`).",
  },
  DUCKDB_FAILED: {
    retryable: false,
    hint: 'Remove the cause that the message names, and sync again. DuckDB has kept its earlier state, so nothing is lost or applied twice.',
  },
  DELIVERY_DELAYED: {
    retryable: true,
    hint: 'Nothing is lost, and the delivery is tried again. If this lasts, remove the cause that the message names.',
  },

  // The outbox.
  MESSAGE_PARKED: {
    retryable: false,
    hint: 'Later messages are delivered. Remove the cause, and set `error` of this row in quorumlite_outbox to null to try again. Or delete the row.',
  },

  // Running on one instance.
  LEASE_LOST: {
    retryable: true,
    hint: 'Another instance may run the function now. Call runExclusively again to wait for the lease. What it has committed stays. If a busy event loop or a long transaction is the cause, raise leaseMs.',
  },

  // Nodes and their disks.
  DIRECTORY_REFUSED: {
    retryable: false,
    hint: 'Going on could lose files of this directory, so nothing was changed. Remove the cause that the message names, and start again.',
  },
  DISK_FULL: {
    retryable: false,
    hint: 'Free space on the disk of the data directory, then restart the node.',
  },
  DISK_LOW: {
    retryable: true,
    hint: 'Free space on the disk of the leader. Writes resume automatically when its reserve is free. Nothing was lost.',
  },
  STORAGE_DAMAGED: {
    retryable: false,
    hint: 'Move the data directory away and let the node join again from its peers. If no other node has the data, restore a backup.',
  },
  STORAGE_LOST: {
    retryable: false,
    hint: 'If the data directory was moved or unmounted, put it back and restart. Otherwise restart the node empty if the rest of the cluster is healthy, or restore a backup if no other node has the data. Always stop a node before deleting or restoring its directory.',
  },
  FORMAT_VERSION: {
    retryable: false,
    hint: 'Another version of quorumlite wrote this. Run that one, or one that can read it. Nothing is corrupt.',
  },
  STORAGE_LOCKED: {
    retryable: false,
    hint: 'Another process has this data directory open. Processes can share its node through open(), unless they are in containers with separate networks.',
  },
  LISTEN_FAILED: {
    retryable: false,
    hint: 'Use an address of this machine and a free port, or stop the process that has the port. Ports below 1024 may need privileges.',
  },
  NODE_FAILED: {
    retryable: true,
    hint: 'The node stopped after a failure, which is in its log. Another node may respond.',
  },
  DIVERGED: {
    retryable: true,
    hint: 'The data of this node differs from that of the cluster. It repairs damaged pages from a peer. If it has stopped instead, keep its directory, which may have writes that the others lack.',
  },

  // The archive.
  ARCHIVE_UNAVAILABLE: {
    retryable: true,
    hint: 'Check the endpoint of the store, or the disk of the directory, and the network. The archiver keeps trying, and writes are not affected.',
  },
  ARCHIVE_REFUSED: {
    retryable: false,
    hint: 'Check the URL of the archive, the region, the credentials and their rights. The bucket must exist.',
  },
  ARCHIVE_NOT_SHARED: {
    retryable: false,
    hint: 'Give all nodes the same bucket or mount the same directory on all, or let one `quorumlite archive run` write it instead.',
  },
  ARCHIVE_IN_USE: {
    retryable: false,
    hint: "To continue with the archived data, start with empty directories and the archive's option `ifExists: 'restore'` (--archive-if-exists restore). That ends all tokens, unless you add `keepTokens` (--archive-keep-tokens). To do without that data, start once with `ifExists: 'start-anew'`, which deletes nothing, or use another URL.",
  },
  ARCHIVE_INCOMPLETE: {
    retryable: false,
    hint: 'The nodes have these commits, and the next archiver uploads them. Keep their disks until then, or run `quorumlite backup`.',
  },
  ARCHIVE_DAMAGED: {
    retryable: false,
    hint: 'Bring the object back, for example from an earlier version in the bucket, or restore a state that the message names.',
  },
  ARCHIVE_WRONG_KEYS: {
    retryable: false,
    hint: 'Give the current key file of this archive, or none if it is not encrypted.',
  },
  ARCHIVE_AMBIGUOUS: {
    retryable: false,
    hint: 'Choose one of the timelines (`timeline`, `--timeline`), or name a log position instead of the time. `quorumlite archive list` shows both.',
  },
  NOT_IN_ARCHIVE: {
    retryable: false,
    hint: 'Restore a state that the message names. `quorumlite archive list` shows all that can be restored.',
  },

  // Membership.
  NOT_A_MEMBER: { retryable: false, hint: 'No member of the cluster has this node id.' },
  LOWER_AVAILABILITY: {
    retryable: false,
    hint: 'Start the nodes that are down, or remove them first. To make the change anyway, repeat it with force.',
  },

  // Bugs, and codes of a newer release.
  INTERNAL: { retryable: false, hint: 'Report this error with its stack. It is a bug.' },
} as const

export type ErrorCode = keyof typeof ERROR_CODES

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERROR_CODES, code)
}

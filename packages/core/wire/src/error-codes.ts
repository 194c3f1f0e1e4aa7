// All error codes and their default hints. docs/reference/errors.md is generated from this file.

/**
 * All error codes. They are part of the protocol, so a code's meaning must never change.
 * - `retryable`: whether the same call might succeed later, or on another node.
 * - `hint`: how to resolve the error. An individual error may have a more specific hint.
 */
export const ERROR_CODES = {
  // Availability.
  NOT_LEADER: {
    retryable: true,
    hint: "Send the request to the leader. The driver does this automatically if it knows the leader's address.",
  },
  NO_LEADER: {
    retryable: true,
    hint: "Wait for a leader to be elected. If the error persists, check that a majority of the voters are running and reachable. If quorum is permanently lost, see 'quorumlite recover --help'.",
  },
  UNAVAILABLE: {
    retryable: true,
    hint: 'Check that the addresses are correct, that the nodes are running, and that the network allows connections to them.',
  },
  NODE_STALLED: {
    retryable: true,
    hint: "Read from another node. The driver does this automatically unless `readFrom` selects the stalled node. Check that node's disk, and restart the node if the disk is healthy.",
  },
  TIMEOUT: {
    retryable: true,
    hint: 'Increase the timeout (`timeoutMs` or `--timeout`), or reduce the load on the cluster.',
  },
  ABORTED: { retryable: false, hint: "The call was canceled by the caller's AbortSignal." },
  CLOSED: {
    retryable: false,
    hint: 'The client or resource was closed before the call completed. Open a new one.',
  },
  INTERRUPTED: {
    retryable: false,
    hint: 'Optimize the statement, for example by adding an index, or increase the limit shown in the message. In a transaction, use `long: true`.',
  },
  CANCELLED: {
    retryable: false,
    hint: 'An operator canceled the request with `quorumlite cancel`, and it made no changes. Check with the operator before retrying.',
  },
  PARTIALLY_APPLIED: {
    retryable: false,
    hint: 'The members or clusters listed in the message have not applied the change yet. Start or repair them, then retry.',
  },
  ENGINE_FAILED: {
    retryable: false,
    hint: 'The request made no changes, and the node will recover automatically. Do not retry the statement. Please report this as a bug.',
  },
  TOO_MANY_REQUESTS: {
    retryable: true,
    hint: 'Wait for earlier requests to complete before sending more.',
  },

  // Protocol and authentication.
  MALFORMED: {
    retryable: false,
    hint: 'The peer is using a different protocol, or the data is corrupt.',
  },
  FRAME_TOO_LARGE: {
    retryable: false,
    hint: 'Send fewer statements or smaller values in each request.',
  },
  PROTOCOL_VERSION: {
    retryable: false,
    hint: 'The two peers have no protocol version in common. Upgrade the older peer.',
  },
  UPGRADE_REQUIRED: {
    retryable: false,
    hint: 'Finish upgrading all nodes. Run `quorumlite status` to see which nodes are holding back the cluster version.',
  },
  AUTHENTICATION_FAILED: {
    retryable: false,
    hint: 'The secrets do not match. Use the correct secret for this cluster.',
  },
  WRONG_CLUSTER: {
    retryable: false,
    hint: 'The address belongs to a node in a different cluster. If the cluster was restored, create a new client.',
  },
  WRONG_TIMELINE: {
    retryable: true,
    hint: 'The node is on a different timeline (log history) from the one this client last used. Start the nodes on the timeline that the client used. If that timeline was abandoned, create a new client, but be aware that some writes may be missing.',
  },
  TIMELINE_CHANGED: {
    retryable: false,
    hint: 'The cluster was recovered or restored, so writes that were previously visible may be missing. Retry the read without the old log position.',
  },
  WRONG_PEER: {
    retryable: false,
    hint: 'The node at this address has a different peer ID. Correct the peer ID in the address.',
  },
  REMOVED: {
    retryable: false,
    hint: 'This node was removed from the cluster. To rejoin, restart it with an empty data directory.',
  },
  STORAGE_ID_MISMATCH: {
    retryable: false,
    hint: 'This node key was already used with a different data directory. Delete the key, and rejoin the cluster with a new key.',
  },
  DUPLICATE_NODE: {
    retryable: false,
    hint: 'Two nodes are running from copies of the same data directory. On the copy, set `peers` so that it lists no nodes from the original cluster. To add a member instead, start it with an empty data directory.',
  },
  SPLIT_BRAIN: {
    retryable: false,
    hint: 'Choose the node or cluster whose data you want to keep. Stop the other nodes, move their data directories elsewhere, and restart each with an empty data directory. If the clusters are meant to be separate, correct `peers`. See docs/guides/troubleshooting.md#split-brain.',
  },

  // Access control.
  PERMISSION_DENIED: {
    retryable: false,
    hint: 'Use a token for a principal that has the required role, or ask an administrator to grant the role with `quorumlite principals grant`.',
  },
  NOT_FOUND: {
    retryable: false,
    hint: 'Check the name or ID of the principal, grant, token or activity. It may already have been removed.',
  },

  // SQL statements and parameters.
  SQL_ERROR: {
    retryable: false,
    hint: "SQLite rejected the statement. See SQLite's error message for details.",
  },
  STATEMENT_REFUSED: {
    retryable: false,
    hint: 'This statement is not allowed on a shared connection, because it would affect other requests.',
  },
  INVALID_PARAMETER: {
    retryable: false,
    hint: 'Pass exactly one value for each parameter in the statement. Each value must be null, a number other than NaN, a bigint, a boolean, a string, a Uint8Array or a Float32Array.',
  },
  INTEGER_OUT_OF_RANGE: {
    retryable: false,
    hint: "SQLite integers are 64-bit. To read large values, set the `integers` option to 'bigint' or 'mixed'.",
  },
  INVALID_ARGUMENT: {
    retryable: false,
    hint: 'Correct the argument described in the error message.',
  },
  RESULT_TOO_LARGE: {
    retryable: false,
    hint: 'Return fewer or smaller rows, or use stream() to read large results.',
  },
  TRANSACTION_TOO_LARGE: { retryable: false, hint: 'Split the work into smaller transactions.' },

  // Constraint violations.
  CONSTRAINT_UNIQUE: {
    retryable: false,
    hint: 'A row with these values already exists. Use different values, or add an ON CONFLICT clause.',
  },
  CONSTRAINT_PRIMARYKEY: {
    retryable: false,
    hint: 'A row with this primary key already exists. Use a different key, or add an ON CONFLICT clause.',
  },
  CONSTRAINT_FOREIGNKEY: {
    retryable: false,
    hint: 'Insert parent rows before their child rows, and delete child rows before their parent rows.',
  },
  CONSTRAINT_NOTNULL: { retryable: false, hint: 'Provide a non-null value for the column.' },
  CONSTRAINT_CHECK: { retryable: false, hint: 'Provide values that satisfy the CHECK constraint.' },
  CONSTRAINT_DATATYPE: {
    retryable: false,
    hint: "Provide a value that matches the column's type, which is enforced in a STRICT table.",
  },
  CONSTRAINT_TRIGGER: {
    retryable: false,
    hint: "A trigger rejected the change. The message comes from the trigger's RAISE() call.",
  },
  CONSTRAINT: {
    retryable: false,
    hint: 'Correct the values. They violate a constraint, usually on a virtual table.',
  },

  // Databases.
  DATABASE_NOT_FOUND: {
    retryable: false,
    hint: 'Check the name, or create the database with `createDatabase` or `quorumlite databases create`.',
  },
  DATABASE_EXISTS: {
    retryable: false,
    hint: 'Choose a different name, or use the ifNotExists option.',
  },
  LIMIT_REACHED: {
    retryable: false,
    hint: 'Drop some databases, or shard them across a fleet of clusters (see docs/guides/fleet.md). This code is also used for the limits on members, principals, grants and tokens.',
  },
  DATABASE_MOVED: {
    retryable: false,
    hint: 'The database is in another cluster in the fleet. A client that connected before the fleet was created must reconnect, and is then routed automatically. `db.local` can only read databases in its own cluster.',
  },
  DATABASES_APART: {
    retryable: false,
    hint: 'A query can only attach databases that are in the same cluster or are global. Make the attached database global with `setGlobal`, or pin both databases to the same cluster.',
  },
  DATABASE_BUSY: {
    retryable: false,
    hint: 'A transaction or long write did not finish in time. Retry the move later, or use `force` to abort open transactions and long writes.',
  },
  PLACEMENT_CHANGED: {
    retryable: false,
    hint: 'Another fleet change was applied first. Run `quorumlite fleet status` to see the current state.',
  },
  MOVE_FAILED: {
    retryable: false,
    hint: 'The database is still in its original cluster, and no data was lost. Fix the reported problem, then retry the move.',
  },
  FLEET_REQUIRED: {
    retryable: false,
    hint: 'This operation affects every cluster in the fleet. Use `ql.client`, or a client from `connect` that connected after the fleet was created.',
  },
  DATABASE_FULL: {
    retryable: false,
    hint: "Delete rows and run VACUUM, or increase the database's size limit.",
  },
  MEMORY_LOW: {
    retryable: false,
    hint: 'Increase memoryBytesMax if you lowered it, use smaller transactions, or use fewer databases at the same time. No data was lost.',
  },
  UNSUPPORTED_DATABASE_FILE: {
    retryable: false,
    hint: 'The file must be an SQLite 3 database with 4096-byte pages and UTF-8 encoding. You can create one with VACUUM INTO.',
  },
  INVALID_MIGRATIONS: {
    retryable: false,
    hint: 'Start each migration name with a number, for example 001-create-accounts.sql.',
  },

  // Transactions and exactly-once writes.
  TRANSACTION_LOST: {
    retryable: true,
    hint: 'Nothing was committed, so retry the transaction. This error is usually caused by a leader change.',
  },
  TRANSACTION_CONFLICT: {
    retryable: true,
    hint: 'Nothing was committed, so retry the transaction. A transaction that holds the write lock only gets this error in a deadlock.',
  },
  TRANSACTION_ROLLED_BACK: {
    retryable: false,
    hint: 'Nothing was committed. OR ROLLBACK, RAISE(ROLLBACK) or exceeding a limit aborts the entire transaction. Fix the statement that failed.',
  },
  TRANSACTION_TIMEOUT: {
    retryable: true,
    hint: 'The transaction was rolled back. Shorten it, or increase its `timeoutMs` option.',
  },
  NOT_EXECUTED: { retryable: true, hint: 'The request had no effect, and is safe to retry.' },
  OUTCOME_UNKNOWN: {
    retryable: false,
    hint: 'The request may or may not have been executed. Use the handle in `details` to look up its outcome.',
  },
  RESULT_NOT_KEPT: {
    retryable: false,
    hint: 'The write was committed, so do not retry it. Only the response was lost. Run a query to read the rows.',
  },
  SESSION_EXPIRED: {
    retryable: false,
    hint: 'Check whether your most recent writes took effect. The session expired because the client was out of contact for too long, or because the cluster was recovered.',
  },
  NUMBER_TOO_OLD: {
    retryable: false,
    hint: 'Check whether the write took effect. Its result is no longer stored because it was already acknowledged, either by this client or by a copy of the client from a VM snapshot.',
  },

  // Reads.
  SNAPSHOT_TOO_OLD: {
    retryable: true,
    hint: 'The snapshot expired before the read finished. Split the read into smaller queries and retry.',
  },
  POSITION_TOO_OLD: {
    retryable: false,
    hint: 'Nodes only retain commits for commitHistoryMs. Catch up by reading the changed pages with pages(), then resume from the position in the catalog that it returns.',
  },
  STALE: {
    retryable: true,
    hint: 'This node has not heard from a leader recently. Read from another node, or increase the allowed staleness.',
  },

  // Change feed.
  CHANGES_NOT_ENABLED: {
    retryable: false,
    hint: "Enable the database's change feed with `enableChanges(db)` or `quorumlite changes enable`.",
  },
  CURSOR_INVALID: {
    retryable: false,
    hint: "Restart from a snapshot (`after: 'snapshot'` or `--after snapshot`). A cursor is invalid if the changes after it have been deleted, if it belongs to another database, or if the database has since been loaded from a file, restored or recreated, or has had its feed disabled.",
  },

  // Imports from PostgreSQL.
  POSTGRES_FAILED: {
    retryable: false,
    hint: 'Fix the reported problem in PostgreSQL or in the connection to it, then import again. The target database has not changed.',
  },
  LOSSY_IMPORT: {
    retryable: false,
    hint: 'Review the report of a dry run. Accept the losses with the allowLostData, allowLostConstraints or allowLossyCasts option, or change the casts.',
  },
  VERIFICATION_FAILED: {
    retryable: false,
    hint: 'The copied data differs from the source, so the target database has not changed. Cast the columns to text, or exclude the table, and report this as a bug.',
  },

  // DuckDB copies, file replicas and webhooks.
  DUCKDB_FAILED: {
    retryable: false,
    hint: 'Fix the reported problem, then sync again. The DuckDB copy is still in its previous state, so no changes will be lost or applied twice.',
  },
  REPLICA_FAILED: {
    retryable: false,
    hint: 'Fix the reported problem. The file still has a state that the database had. If it is damaged, stop the replica and delete the file, which is then loaded again.',
  },
  DELIVERY_DELAYED: {
    retryable: true,
    hint: 'No data was lost, and delivery will be retried. If the error persists, fix the reported problem.',
  },
  WEBHOOK_GONE: {
    retryable: false,
    hint: 'The receiver has asked for no more requests. The webhook keeps its cursor, and resumes if you start it with another URL. To resume with the same URL, note the cursor (`listWebhooks` or `quorumlite changes status --json`), remove the webhook, and restart it with `after` set to that cursor.',
  },

  // Outbox.
  MESSAGE_PARKED: {
    retryable: false,
    hint: "Later messages are still delivered, except to a target that was missing or denied access. To retry this message, fix the cause and set its row's `error` column in quorumlite_outbox to null. To discard it, delete the row.",
  },

  // Distributed locks.
  LEASE_LOST: {
    retryable: true,
    hint: 'Another instance may now be running the function. Writes that were already committed are not rolled back. Call runExclusively again to wait for the lease. If the cause was a busy event loop or a long transaction, increase leaseMs.',
  },

  // Nodes and storage.
  DIRECTORY_REFUSED: {
    retryable: false,
    hint: 'Nothing was changed, because continuing could lose files in this directory. Fix the reported problem, then restart.',
  },
  DISK_FULL: {
    retryable: false,
    hint: 'Free up space on the disk that contains the data directory, then restart the node.',
  },
  DISK_LOW: {
    retryable: true,
    hint: 'Free up disk space on the leader. Writes resume automatically once free space is back above the reserve (diskReserveBytes). No data was lost.',
  },
  STORAGE_DAMAGED: {
    retryable: false,
    hint: 'Move the data directory elsewhere, and let the node rejoin and copy the data from its peers. If no other node has the data, restore a backup.',
  },
  STORAGE_LOST: {
    retryable: false,
    hint: 'If the data directory was moved or unmounted, put it back and restart the node. Otherwise, restart with an empty data directory if the rest of the cluster is healthy, or restore a backup if no other node has the data. Always stop a node before deleting or restoring its directory.',
  },
  FORMAT_VERSION: {
    retryable: false,
    hint: 'The data is not corrupt, but was written by a different version of quorumlite. Run that version, or another version that supports its format.',
  },
  STORAGE_LOCKED: {
    retryable: false,
    hint: 'Another process has this data directory open. Processes can share a node by using open(), unless they run in containers with separate networks.',
  },
  LISTEN_FAILED: {
    retryable: false,
    hint: 'Use an address that belongs to this machine and a free port, or stop the process that is using the port. Ports below 1024 may require elevated privileges.',
  },
  SERVICE_LOAD_FAILED: {
    retryable: false,
    hint: 'The installation is incomplete or was made for another platform. Install the dependencies, including optional dependencies, on the system that runs the service. If you bundle your service, mark quorumlite as external.',
  },
  NODE_FAILED: {
    retryable: true,
    hint: 'The node stopped because of a failure. Check its log for the cause. Another node may be able to handle the request.',
  },
  DIVERGED: {
    retryable: true,
    hint: "This node's data differs from the rest of the cluster. Corrupt pages are repaired automatically from a peer. If the node has stopped instead, keep its data directory, because it may contain writes that the other nodes are missing.",
  },

  // Archive.
  ARCHIVE_UNAVAILABLE: {
    retryable: true,
    hint: 'Check the network and the object store endpoint, or the disk if the archive is a directory. The archiver will keep retrying, and writes are not affected.',
  },
  ARCHIVE_REFUSED: {
    retryable: false,
    hint: 'Check the archive URL, the region, and the credentials and their permissions. The bucket must already exist.',
  },
  ARCHIVE_NOT_SHARED: {
    retryable: false,
    hint: 'Use the same bucket or shared directory on every node, or write the archive from a single `quorumlite archive run` process instead.',
  },
  ARCHIVE_IN_USE: {
    retryable: false,
    hint: "To restore the existing backup, start with empty data directories and set the archive option `ifExists: 'restore'` (--archive-if-exists restore). This revokes all tokens unless you also set `keepTokens` (--archive-keep-tokens). To start without the backup, use a different URL, or start once with `ifExists: 'start-anew'`, which does not delete anything.",
  },
  ARCHIVE_INCOMPLETE: {
    retryable: false,
    hint: "The missing commits are still on the nodes, and will be uploaded the next time an archiver runs. Keep the nodes' disks until then, or run `quorumlite backup`.",
  },
  ARCHIVE_DAMAGED: {
    retryable: false,
    hint: 'Recover the missing or corrupt object, for example from an earlier version in the bucket, or restore to a point listed in the message.',
  },
  ARCHIVE_WRONG_KEYS: {
    retryable: false,
    hint: "Provide the archive's current key file. If the archive is not encrypted, omit the key file.",
  },
  ARCHIVE_AMBIGUOUS: {
    retryable: false,
    hint: 'Select a timeline (`timeline` or `--timeline`), or specify a log position instead of a time. Run `quorumlite archive list` to see the timelines and positions.',
  },
  NOT_IN_ARCHIVE: {
    retryable: false,
    hint: 'Restore to a point listed in the message. Run `quorumlite archive list` to see all available restore points.',
  },

  // Membership.
  NOT_A_MEMBER: {
    retryable: false,
    hint: 'Check the node ID. It does not match any member of the cluster.',
  },
  LOWER_AVAILABILITY: {
    retryable: false,
    hint: 'First, start or remove the nodes that are down. To make the change anyway, retry with the force option.',
  },

  // Internal errors and unrecognized codes.
  INTERNAL: {
    retryable: false,
    hint: 'This is a bug. Please report it, and include the stack trace.',
  },
} as const

export type ErrorCode = keyof typeof ERROR_CODES

export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(ERROR_CODES, code)
}

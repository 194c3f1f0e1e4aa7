/**
 * A query that has another result when a remote transaction runs again. A transaction that has made
 * it cannot continue on the next leader, so a failover ends it with TRANSACTION_LOST.
 */
export const UNREPEATABLE = 'select hex(randomblob(16))'

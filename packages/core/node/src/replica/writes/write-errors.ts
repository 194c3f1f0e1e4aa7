// The errors with which the leader refuses a write, or ends a transaction.

import { QuorumliteError } from '@quorumlite/wire'
import type { WriteOperation } from './write-operation-types.ts'

/**
 * Rejects a queued write whose login has ended, because the client's permissions may have been
 * revoked. The driver resends the write, which is then reauthorized.
 */
export function revocationRefusal(operation: WriteOperation): QuorumliteError | undefined {
  return operation.origin?.hasLoginEnded ? streamClosed() : undefined
}

export function streamClosed(): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', 'the client stream that sent the request was closed')
}

export function transactionLost(): QuorumliteError {
  const message = 'the transaction was rolled back before it could commit'
  return new QuorumliteError('TRANSACTION_LOST', message)
}

export function unconfirmed(): QuorumliteError {
  const message =
    'the transaction was rolled back, and the data it read may be stale or uncommitted'
  return new QuorumliteError('TRANSACTION_LOST', message)
}

/**
 * This error is retryable: the driver uploads the content again, under the same sequence number.
 */
export function uploadLost(): QuorumliteError {
  return new QuorumliteError(
    'UNAVAILABLE',
    'the commit was aborted, and its data must be uploaded again',
  )
}

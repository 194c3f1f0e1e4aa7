// The errors with which the leader refuses a write, or ends a transaction.

import { QuorumliteError } from '@quorumlite/wire'
import type { WriteOperation } from './write-operation-types.ts'

/**
 * Refuses a waiting write whose login has ended, since the client may have lost its right by now.
 * The driver sends the write again, and it is authorized again.
 */
export function revocationRefusal(operation: WriteOperation): QuorumliteError | undefined {
  return operation.origin?.hasLoginEnded ? streamClosed() : undefined
}

export function streamClosed(): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', 'the stream of the request was closed')
}

export function cancelledWrite(): QuorumliteError {
  return new QuorumliteError('CANCELLED', 'the write was cancelled')
}

export function transactionLost(): QuorumliteError {
  const message = 'the transaction was rolled back before its commit'
  return new QuorumliteError('TRANSACTION_LOST', message)
}

export function unconfirmed(): QuorumliteError {
  const message =
    'the transaction was rolled back, and what it has read may be outdated or not committed'
  return new QuorumliteError('TRANSACTION_LOST', message)
}

export function readsOutdated(): QuorumliteError {
  const message =
    'the transaction was rolled back, and another write may have changed what it has read'
  return new QuorumliteError('TRANSACTION_CONFLICT', message)
}

/**
 * This error is retryable: the driver uploads the content again, under the same sequence number.
 */
export function uploadLost(): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', 'the commit was aborted, and its upload is used up')
}

// Classifies the errors of a delivery. Its first statement records the messages in the inbox.

import { mayBeCommitted } from '@quorumlite/client/internal'
import { type ErrorCode, QuorumliteError } from '@quorumlite/wire'
import { mayPass } from '../reading/retrying-source.ts'

/**
 * The errors of a target that is missing, or closed to this client. It may have been dropped for
 * good, so its messages are parked instead of pausing their source. Later messages to the same
 * target are parked behind them, which keeps their order for a retry.
 */
export const ABSENT_CODES: readonly ErrorCode[] = ['DATABASE_NOT_FOUND', 'PERMISSION_DENIED']

/** Errors that are not marked as retryable, but say nothing about the message. */
const UNRELATED_CODES: ReadonlySet<ErrorCode> = new Set([
  'AUTHENTICATION_FAILED',
  'CANCELLED',
  'CLOSED',
  'DATABASE_BUSY',
  'DATABASE_MOVED',
  'FLEET_REQUIRED',
  'NUMBER_TOO_OLD',
  'PROTOCOL_VERSION',
  'REMOVED',
  'SPLIT_BRAIN',
  'STORAGE_DAMAGED',
  'STORAGE_LOST',
  'UPGRADE_REQUIRED',
  'WRONG_CLUSTER',
  'WRONG_PEER',
])

/** Whether the target has found one of the messages in its inbox. */
export function isDuplicate(error: unknown): boolean {
  return (
    error instanceof QuorumliteError &&
    error.code === 'CONSTRAINT_PRIMARYKEY' &&
    error.details.statementIndex === 0
  )
}

/**
 * Whether the error concerns the client, the cluster or the state of the target, and not this
 * message. Delivery then pauses, because a later message could succeed and overtake this one.
 */
export function isTemporary(error: unknown): boolean {
  if (!(error instanceof QuorumliteError)) return false
  const lacksInbox = error.code === 'SQL_ERROR' && error.details.statementIndex === 0
  return lacksInbox || UNRELATED_CODES.has(error.code) || mayBeCommitted(error) || mayPass(error)
}

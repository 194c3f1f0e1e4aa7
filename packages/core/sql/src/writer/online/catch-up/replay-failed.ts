import { QuorumliteError } from '@quorumlite/wire'

/** The error with which a long write gives up catching up. It then has to start again. */
export function replayFailed(cause: string): QuorumliteError {
  return new QuorumliteError('TRANSACTION_LOST', cause)
}

// What the HTTP gateway needs from its clients beyond the public API: it serves many callers with one
// client, and has to bound the memory of all their results together.

import { decodedBytes, type StatementResult } from '@quorumlite/wire'

export interface GatewayHooks {
  /** The IP address of the HTTP client for which a connection is opened now, or `unknown`. */
  readonly forwardedFor: () => string
  readonly meter: ResultMeter
  /** A node closes the connections of a token that has ended or has lost a right. */
  readonly onConnectionClosed: () => void
}

/** Counts the memory of results from their arrival until the caller gets them. */
export interface ResultMeter {
  /**
   * Called before the memory is taken. `totalBytes` is what this result holds then.
   *
   * @throws QuorumliteError, with which the call fails
   */
  hold(bytes: number, totalBytes: number): void
  release(bytes: number): void
}

/** For results that are decoded at once. @throws the error of the meter */
export function admitResults(results: readonly StatementResult[], meter: ResultMeter): void {
  let bytes = 0
  for (const { cells, rowCount } of results) bytes += decodedBytes(cells, rowCount)
  if (bytes === 0) return
  meter.hold(bytes, bytes)
  meter.release(bytes)
}

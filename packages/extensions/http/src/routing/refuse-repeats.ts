// A browser resends any request, even a POST, if a reused connection closes before the response
// arrives. A client can prevent the second run by giving its request a unique ID.

import type { TokenClient } from '../auth/token-client.ts'
import { HttpError } from '../exchange/http-error.ts'

export const ONCE_HEADER = 'quorumlite-once'

/** The number of IDs to remember for each token. A browser resends a request immediately. */
const IDS_MAX = 128
const ID_CHARS_MAX = 64

const seenIds = new WeakMap<TokenClient, Set<string>>()

/** @throws HttpError 409 if the caller has recently sent a request with this ID */
export function refuseRepeat(caller: TokenClient, id: string): void {
  if (id.length > ID_CHARS_MAX) {
    const message = `the ${ONCE_HEADER} header is longer than ${ID_CHARS_MAX} characters`
    throw new HttpError(400, 'MALFORMED', message)
  }
  const ids = seenIds.get(caller) ?? new Set()
  if (ids.has(id)) {
    const message = 'the response to this request was lost, and the request was not run again'
    throw new HttpError(409, 'OUTCOME_UNKNOWN', message, 'Check the data before you retry.')
  }
  seenIds.set(caller, ids.add(id))
  if (ids.size > IDS_MAX) ids.delete(ids.values().next().value!)
}

// A browser resends any request, even a POST, if a reused connection closes before the response
// arrives. A client can prevent the second run by giving its request a unique ID.

import { randomInt } from 'node:crypto'
import type { Client } from '@quorumlite/client'
import { claimRequest } from '@quorumlite/client/internal'
import { QuorumliteError, REQUEST_ID_CHARS_MAX } from '@quorumlite/wire'
import type { TokenClient } from '../auth/token-client.ts'
import { HttpError } from '../exchange/http-error.ts'

export const ONCE_HEADER = 'quorumlite-once'

/** The number of IDs to remember for each token. A browser resends a request immediately. */
const IDS_MAX = 128
const NONCE_MAX = 2 ** 48 - 1
const HINT = 'Check the data before you retry.'

const seenIds = new WeakMap<TokenClient, Set<string>>()

/**
 * Checks the gateway's own memory. This covers the requests that need no leader, and a cluster that
 * is too old to keep IDs.
 *
 * @throws HttpError 409 if the caller has recently sent a request with this ID
 */
export function refuseRepeat(caller: TokenClient, id: string): void {
  if (id.length > REQUEST_ID_CHARS_MAX) {
    const message = `the ${ONCE_HEADER} header is longer than ${REQUEST_ID_CHARS_MAX} characters`
    throw new HttpError(400, 'MALFORMED', message)
  }
  const ids = seenIds.get(caller) ?? new Set()
  if (ids.has(id)) throw repeated()
  seenIds.set(caller, ids.add(id))
  if (ids.size > IDS_MAX) ids.delete(ids.values().next().value!)
}

/**
 * Records the ID in the cluster, before the request has any effect.
 *
 * @throws HttpError 409 unless it is certain that no other gateway has begun the request
 */
export async function refuseRepeatInCluster(
  client: Client,
  database: string | undefined,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  try {
    await claimRequest(client, { database, id, nonce: randomInt(NONCE_MAX) }, { signal })
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
    if (error.code === 'UPGRADE_REQUIRED') return
    if (error.code === 'OUTCOME_UNKNOWN') throw repeated()
    if (!error.retryable && error.code !== 'TIMEOUT') throw error
    const message = `the request was not run, but an earlier copy of it may have been: ${error.message}`
    throw new HttpError(409, 'OUTCOME_UNKNOWN', message, HINT)
  }
}

function repeated(): HttpError {
  const message = 'the response to this request was lost, and the request was not run again'
  return new HttpError(409, 'OUTCOME_UNKNOWN', message, HINT)
}

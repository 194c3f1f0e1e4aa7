import type { Client } from '@quorumlite/client'
import type { NodeStatus } from '@quorumlite/wire'
import { endsClient } from '../http-error.ts'

/** A member that hangs delays the figures and lists of the others by this time. */
export const MEMBER_TIMEOUT_MS = 1_000

/** The status of the member that answers first. Needs no leader. */
export async function anyStatus(client: Client, signal: AbortSignal): Promise<NodeStatus> {
  if (client.members.length === 0) await client.waitForLeader({ signal })
  const answered = new AbortController()
  const options = { signal: AbortSignal.any([signal, answered.signal]) }
  try {
    return await Promise.any(client.members.map(({ nodeId }) => client.status(nodeId, options)))
  } catch (error) {
    const errors = (error as AggregateError).errors as unknown[]
    throw errors.find(endsClient) ?? errors[0]
  } finally {
    answered.abort()
  }
}

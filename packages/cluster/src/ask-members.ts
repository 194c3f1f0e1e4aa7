import type { Client } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

/** The default time limit for each member. */
export const MEMBER_TIMEOUT_MS = 2000

export type MemberAnswer<Value> = { readonly nodeId: number; readonly name: string } & (
  | { readonly value: Value }
  | { readonly error: QuorumliteError }
)

/**
 * A client knows no members if it has only met a node that is joining, and has no state yet. It
 * learns them from the leader. Without one the list stays empty.
 */
export async function learnMembers(client: Client, signal?: AbortSignal): Promise<void> {
  if (client.members.length > 0) return
  try {
    await client.waitForLeader({ timeoutMs: MEMBER_TIMEOUT_MS, ...(signal && { signal }) })
  } catch (error) {
    if (!(error instanceof QuorumliteError) || CALLER_ERRORS.has(error.code)) throw error
  }
}

/** Asks all members at the same time. Throws only errors that say nothing about a member. */
export async function askMembers<Value>(
  client: Client,
  ask: (nodeId: number) => Promise<Value>,
): Promise<MemberAnswer<Value>[]> {
  await learnMembers(client)
  return await Promise.all(
    client.members.map(async ({ nodeId, name }) => {
      try {
        return { nodeId, name, value: await ask(nodeId) }
      } catch (error) {
        if (!(error instanceof QuorumliteError) || CALLER_ERRORS.has(error.code)) throw error
        return { nodeId, name, error }
      }
    }),
  )
}

const CALLER_ERRORS: ReadonlySet<string> = new Set([
  'ABORTED',
  'CLOSED',
  'INVALID_ARGUMENT',
  'PERMISSION_DENIED',
])

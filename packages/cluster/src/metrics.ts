import type { Client, OperationOptions } from '@quorumlite/client'
import { type NodeMetrics, QuorumliteError } from '@quorumlite/wire'

export interface MemberMetrics extends NodeMetrics {
  readonly nodeId: number
  readonly name: string
  /** Why the member gave no answer. It has no metrics then. */
  readonly error?: QuorumliteError
}

/** Asks all members at the same time. */
export function collectMetrics(
  client: Client,
  options: OperationOptions,
): Promise<MemberMetrics[]> {
  return Promise.all(
    client.members.map(async ({ nodeId, name }) => {
      try {
        return { nodeId, name, ...(await client.metrics(nodeId, options)) }
      } catch (error) {
        if (!(error instanceof QuorumliteError) || CALLER_ERRORS.has(error.code)) throw error
        return { nodeId, name, metrics: {}, slowStatements: [], error }
      }
    }),
  )
}

/** These say nothing about a member. */
const CALLER_ERRORS: ReadonlySet<string> = new Set([
  'ABORTED',
  'CLOSED',
  'INVALID_ARGUMENT',
  'PERMISSION_DENIED',
])

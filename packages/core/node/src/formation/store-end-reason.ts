// Stores why a node has to stop for good: it was removed, or has given way to another timeline. The
// reason is stored before the node stops. Otherwise the node would serve again if it was restarted
// while the node that has told it is down.

import type { NodeEnd, NodeIdentity, NodeStorage } from '@quorumlite/storage'
import { QuorumliteError } from '@quorumlite/wire'

/** The failure of a node that has given way to another timeline. */
export class TimelineEndError extends QuorumliteError {
  readonly end: NodeEnd

  constructor(end: NodeEnd) {
    super(end.code, end.message, { hint: end.hint, retryable: false })
    this.end = end
  }
}

/**
 * Stores the cause of a failure if it is permanent. Never rejects, since the node stops in any
 * case.
 */
export async function storeEnd(storage: NodeStorage, cause: unknown): Promise<void> {
  const end = toEnd(cause)
  if (end) await storage.updateIdentity({ end }).catch(() => undefined)
}

export function wasRemoved({ end }: NodeIdentity): boolean {
  return end?.code === 'REMOVED'
}

function toEnd(cause: unknown): NodeEnd | undefined {
  if (cause instanceof TimelineEndError) return cause.end
  if (!(cause instanceof QuorumliteError) || cause.code !== 'REMOVED') return undefined
  const { code, message, hint, details } = cause
  return { code, message, hint, ...(details.mayRejoin && { mayRejoin: true }) }
}

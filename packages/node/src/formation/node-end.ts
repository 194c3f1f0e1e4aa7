// What a node has learned about its own end is stored before it stops. Otherwise a restart, while
// the node that has told it is down, would serve again.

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

/** Stores the cause of a failure if it holds for good. Never rejects: the node stops in any case. */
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
  return { code: cause.code, message: cause.message, hint: cause.hint }
}

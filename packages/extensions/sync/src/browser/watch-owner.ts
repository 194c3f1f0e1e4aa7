// Notices that the tab of the owner is frozen. The pages ask each other, and not the worker, which does
// not answer during a long query either.

import { namesOf } from './messages.ts'
import { holdersOf, platform } from './platform.ts'
import type { TabWorker } from './tab-worker.ts'

const ASK_MS = 1000
/** Questions are counted, and not the time, because this page may have been frozen itself. */
const UNANSWERED_MAX = 5

/** Calls `report` again and again with whether the owner's page is silent, until `signal` aborts. */
export function watchOwner(
  database: string,
  worker: Pick<TabWorker, 'isOwner'>,
  report: (isSilent: boolean) => void,
  signal: AbortSignal,
): void {
  const { watched } = namesOf(database)
  const channel = new platform.BroadcastChannel<'ping' | 'pong', 'ping' | 'pong'>(watched)
  let unanswered = 0
  channel.addEventListener('message', ({ data }) => {
    if (data === 'ping') return void (worker.isOwner && channel.postMessage('pong'))
    unanswered = 0
    report(false)
  })
  const ask = async (): Promise<void> => {
    const [holder] = worker.isOwner ? [] : await holdersOf(watched)
    if (!holder || signal.aborted) return void (unanswered = 0)
    channel.postMessage('ping')
    if (++unanswered > UNANSWERED_MAX) report(true)
  }
  const timer = setInterval(() => void ask(), ASK_MS)
  signal.addEventListener('abort', () => {
    clearInterval(timer)
    channel.close()
  })
}

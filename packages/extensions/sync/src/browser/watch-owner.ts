// Notices that the tab of the owner is frozen. The pages ask each other, and not the worker, which does
// not answer during a long query either.

import { onAbort } from '../device/waiting.ts'
import { namesOf } from './messages.ts'
import { holdersOf, platform } from './platform.ts'
import type { TabWorker } from './tab-worker.ts'

const ASK_MS = 1000
/** Questions are counted, and not the time, because this page may have been frozen itself. */
const UNANSWERED_MAX = 5

/**
 * Calls `report` again and again until `signal` aborts: with the id of the owner if its page answers,
 * and with undefined if that is silent.
 */
export function watchOwner(
  database: string,
  worker: Pick<TabWorker, 'ownerId'>,
  report: (owner: string | undefined) => void,
  signal: AbortSignal,
): void {
  const { watched } = namesOf(database)
  // A question is null, and its answer the id of the owner.
  const channel = new platform.BroadcastChannel<string | null, string | null>(watched)
  let [asked, unanswered]: [string | undefined, number] = [undefined, 0]
  channel.addEventListener('message', ({ data }) => {
    if (data === null) return void (worker.ownerId && channel.postMessage(worker.ownerId))
    unanswered = 0
    report(data)
  })
  const ask = async (): Promise<void> => {
    const [holder] = worker.ownerId ? [] : await holdersOf(watched)
    if (holder !== asked) [asked, unanswered] = [holder, 0]
    if (!holder || signal.aborted) return
    channel.postMessage(null)
    if (++unanswered > UNANSWERED_MAX) report(undefined)
  }
  const timer = setInterval(() => void ask(), ASK_MS)
  onAbort(signal, () => {
    clearInterval(timer)
    channel.close()
  })
}

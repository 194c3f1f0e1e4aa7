import { AbortScope, systemClock, Wakeup } from '@quorumlite/runtime'
import type { ServiceNode } from './service.ts'

/**
 * Health events pass through the application's thread, which may be blocked. The role is therefore
 * also checked at these intervals. A former leader must notice quickly that it was replaced.
 */
const RECHECK_MS = { asFollower: 2_000, asLeader: 150 }

/**
 * Calls `run` whenever the node becomes the leader, and resolves after `signal` has aborted. The
 * signal of `run` also aborts when the node no longer leads. The node learns that late, so the work
 * of two nodes can overlap.
 *
 * @throws the error of `run`
 */
export async function whileLeading(
  node: Pick<ServiceNode, 'watchHealth'>,
  isLeading: (signal: AbortSignal) => boolean | Promise<boolean>,
  signal: AbortSignal,
  run: (term: AbortSignal) => Promise<void>,
): Promise<void> {
  const wakeup = new Wakeup(systemClock)
  let changes = 0
  using _listener = node.watchHealth(() => {
    changes++
    wakeup.wake()
  })
  const waitFor = async (leads: boolean, until: AbortSignal): Promise<void> => {
    while (!until.aborted) {
      const changesBefore = changes
      if ((await isLeading(until)) === leads) return
      if (changes === changesBefore)
        await wakeup.wait(leads ? RECHECK_MS.asFollower : RECHECK_MS.asLeader, until)
    }
  }
  for (await waitFor(true, signal); !signal.aborted; await waitFor(true, signal)) {
    using term = new AbortScope(signal)
    void waitFor(false, term.signal).then(term.abort)
    await run(term.signal)
  }
}

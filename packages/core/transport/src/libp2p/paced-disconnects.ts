import type { Clock } from '@quorumlite/runtime'

const DISCONNECTS_PER_TICK = 16

/**
 * Spreads libp2p's `peer:disconnect` events over turns of the event loop. Its listeners search the
 * peer store for each of them, which would delay heartbeats by a second if a thousand connections
 * drop at once.
 */
export function paceDisconnects(events: Pick<EventTarget, 'dispatchEvent'>, clock: Clock): void {
  const dispatch = events.dispatchEvent.bind(events)
  const waiting: Event[] = []
  const dispatchSome = (): void => {
    const due = waiting.splice(0, DISCONNECTS_PER_TICK)
    if (waiting.length > 0) clock.setImmediate(dispatchSome)
    for (const event of due) dispatch(event)
  }
  events.dispatchEvent = (event) => {
    if (event.type !== 'peer:disconnect') return dispatch(event)
    if (waiting.push(event) === 1) clock.setImmediate(dispatchSome)
    return true
  }
}

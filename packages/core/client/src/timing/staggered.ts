import type { Clock, Timer } from '@quorumlite/runtime'

/**
 * Starts one attempt after the other until one succeeds: the next when the last has failed, or has
 * taken `delayMs`. Earlier ones go on meanwhile, as in RFC 8305, section 5. `items` is not empty.
 *
 * @throws AggregateError if all fail
 */
export function staggered<Item, Result>(
  items: readonly Item[],
  attempt: (item: Item) => Promise<Result>,
  delayMs: number,
  clock: Clock,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const waiting = [...items]
    const errors: unknown[] = []
    let timer: Timer | undefined
    const startNext = (): void => {
      timer?.cancel()
      if (waiting.length === 0) return
      const running = attempt(waiting.shift()!)
      if (waiting.length > 0) timer = clock.setTimer(delayMs, startNext)
      running.then(
        (result) => {
          timer?.cancel()
          waiting.length = 0
          resolve(result)
        },
        (error: unknown) => {
          if (errors.push(error) === items.length) reject(new AggregateError(errors))
          else startNext()
        },
      )
    }
    startNext()
  })
}

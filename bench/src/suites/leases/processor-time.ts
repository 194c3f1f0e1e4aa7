import { measureCalls } from '../../load/measure-calls.ts'
import type { EmbeddedSettings } from './embedded.ts'
import { measureRounds, type Round } from './rounds.ts'

type Call = (n: number) => PromiseLike<unknown>

/**
 * Returns the processor time of one call of each side in microseconds, for each round. It is that
 * of the whole process, including the node's threads. Each call gets the next number.
 */
export async function compareProcessorTime(
  { seconds, warmUpSeconds, repeats }: EmbeddedSettings,
  callers: number,
  sides: Round<Call>,
): Promise<Round[]> {
  let n = 0
  const measure = async (call: Call, sliceSeconds: number): Promise<number> => {
    const caller = async (): Promise<unknown> => await call(n++)
    const before = process.cpuUsage()
    const { operations } = await measureCalls(
      Array.from({ length: callers }, () => caller),
      sliceSeconds,
    )
    const { user, system } = process.cpuUsage(before)
    return (user + system) / operations
  }
  for (const side of sides) await measure(side, warmUpSeconds / 10)
  const quietly = { repeats, progress: () => undefined }
  return await measureRounds(quietly, '', sides, (side) => measure(side, seconds / 2))
}

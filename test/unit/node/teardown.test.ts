import { expect, test } from 'vitest'
import { Teardown } from '../../../packages/core/node/src/replica/teardown.ts'

test.each([
  ['an earlier stop', (teardown: Teardown) => void teardown.stop()],
  ['a failure', (teardown: Teardown) => teardown.fail(new Error('the disk is broken'))],
])('a stop after %s resolves only when the steps have ended', async (_name, begin) => {
  const events: string[] = []
  const sql = { close: () => events.push('SQL worker closed') }
  const teardown = new Teardown(sql as never, () => undefined)
  let endStep = (): void => undefined
  teardown.add(async () => {
    await new Promise<void>((resolve) => (endStep = resolve))
    events.push('step ended')
  })
  begin(teardown)
  const stopped = teardown.stop().then(() => [...events])
  await new Promise((resolve) => setImmediate(resolve))
  endStep()
  expect((await stopped).toSorted()).toEqual(['SQL worker closed', 'step ended'])
})

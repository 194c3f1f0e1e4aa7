import { Writable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { ShellOutput } from '../../../packages/cli/src/shell/shell-output.ts'

test('a write waits for a slow reader, and fails if that reader leaves', async () => {
  let finish!: (error?: Error) => void
  const output = new ShellOutput(
    new Writable({ highWaterMark: 1, write: (_chunk, _encoding, done) => (finish = done) }),
    () => {},
  )
  const first = output.write('first')
  expect(await Promise.race([first, setImmediate('waits')])).toBe('waits')
  finish()
  await first
  const second = output.write('second')
  finish(new Error('EPIPE'))
  await expect(second).rejects.toMatchObject({ code: 'CLOSED' })
})

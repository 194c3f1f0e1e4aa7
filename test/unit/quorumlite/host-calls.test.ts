import { whenAborted } from '@quorumlite/runtime'
import { OptionError, QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished, test } from 'vitest'
import { answerCalls, hostCaller } from '../../../packages/quorumlite/src/host-calls.ts'

function connectCaller(run: (call: string, signal: AbortSignal) => Promise<unknown>) {
  const port = answerCalls(run)
  onTestFinished(() => port.close())
  return { port, call: hostCaller<string>(port) }
}

test('each call gets its own result or error', async () => {
  const { call } = connectCaller(async (name) => {
    if (name === 'option') throw new OptionError('url', 'is wrong')
    if (name === 'error') throw new QuorumliteError('ARCHIVE_REFUSED', 'refused')
    return name === 'function' ? () => 1 : name
  })
  const outcomes = await Promise.allSettled(
    ['a', 'option', 'error', 'function'].map((it) => call(it)),
  )
  expect(outcomes).toMatchObject([
    { value: 'a' },
    { reason: { name: 'OptionError', option: 'url', message: 'option url is wrong' } },
    { reason: { code: 'ARCHIVE_REFUSED' } },
    { reason: { code: 'INTERNAL' } },
  ])
})

test('a call is aborted by its signal, and by the end of its thread', async () => {
  const aborted: string[] = []
  const { port, call } = connectCaller(async (name, signal) => {
    await whenAborted(signal)
    aborted.push(name)
  })
  void call('left behind')
  await call('aborted', AbortSignal.abort())
  expect(aborted).toEqual(['aborted'])
  port.close()
  await expect.poll(() => aborted).toEqual(['aborted', 'left behind'])
})

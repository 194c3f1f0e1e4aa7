// @module-tag posix

import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

async function expectRecovery(scenario: string): Promise<void> {
  const script = join(import.meta.dirname, 'descriptor-shortage.mjs')
  const limited = ['sh', '-c', 'ulimit -n 512 && exec "$@"', 'sh']
  await using service = new Subprocess([
    ...limited,
    process.execPath,
    script,
    directoryForTest(),
    scenario,
  ])
  await service.succeeded()
  const { hints, ...observed } = JSON.parse(service.stdout) as { hints: string[] }
  expect(observed).toEqual({ local: 1, lost: [], phantom: [], integrity: 'ok' })
  expect(hints.join()).toContain('ulimit -n')
  expect(hints.join()).not.toMatch(/Check the (leader's )?disk|corrupt/)
}

test('a node works again after a shortage of file descriptors during writes', () =>
  expectRecovery('writes'))

for (const scenario of ['checkpoints', 'threads', 'reads'])
  test(`it also recovers if ${scenario} need descriptors`, { tags: ['nightly'] }, () =>
    expectRecovery(scenario),
  )

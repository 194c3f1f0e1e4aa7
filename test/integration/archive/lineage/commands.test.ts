// What the command line shows of a fork, and how it ends one.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../../support/directories.ts'
import { quorumlite } from '../../recovery/support.ts'
import { DisklessService } from './diskless-service.ts'
import { fork } from './fork.ts'

function copyToDirectory({ s3 }: DisklessService): string {
  const directory = directoryForTest('fork')
  for (const [key, bytes] of s3.objects) {
    mkdirSync(dirname(join(directory, key)), { recursive: true })
    writeFileSync(join(directory, key), bytes)
  }
  return directory
}

async function timelinesOfferedBy(command: string, archive: string): Promise<string[]> {
  const { code, out, err } = await quorumlite('archive', command, archive)
  expect(code, err).toBe(0)
  const [, offered = ''] = out.split("Select one with 'quorumlite archive choose':")
  return offered.match(/\S+/g)?.toSorted() ?? []
}

test('list and verify name both sides of a fork until one is chosen', async () => {
  const service = new DisklessService()
  const [old, next] = await fork(service)
  for (const side of [old, next]) await side.close()
  const archive = copyToDirectory(service)

  const both = [old.timeline, next.timeline].toSorted()
  expect(await timelinesOfferedBy('list', archive)).toEqual(both)
  expect(await timelinesOfferedBy('verify', archive)).toEqual(both)

  const { out } = await quorumlite('archive', 'choose', archive, old.timeline.slice(0, 8))
  expect(out).toContain(`timeline ${old.timeline} is now the latest`)
  expect(out).toContain(`timeline ${next.timeline} is kept`)
  expect(await timelinesOfferedBy('list', archive)).toEqual([])
  expect(await timelinesOfferedBy('verify', archive)).toEqual([])
})

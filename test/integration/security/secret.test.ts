import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inspect, promisify } from 'node:util'
import { MAIN } from '@quorumlite/harness/command-line'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

test('a secret of the command line opens a node, and is in none of its public objects', async () => {
  const directory = directoryForTest('secret')
  const file = join(directory, 'secret')
  await promisify(execFile)(process.execPath, [MAIN, 'secret', file])
  const secret = (await readFile(file, 'utf8')).trim()

  await using ql = await open({
    dataDir: join(directory, 'data'),
    bootstrap: true,
    secret,
    threads: 'inline',
  })
  const objects = [ql, ql.node, await ql.cluster.status()]
  const everything = { depth: null, showHidden: true, getters: true, maxArrayLength: null }
  const text = inspect(objects, everything).replaceAll(/\s/g, '')
  expect(text).toContain(ql.node.peerId)
  const bytes = Buffer.from(secret)
  for (const form of [secret, bytes.join(), bytes.toString('hex', 0, 32)]) {
    expect(text).not.toContain(form)
  }
})

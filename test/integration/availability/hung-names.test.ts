// glibc opens the file $HOSTALIASES before it asks DNS for a name without dots. If that is a named
// pipe, `getaddrinfo` hangs in the thread pool as it does with a silent DNS server.
//
// @module-tag linux

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { expect, onTestFinished, test } from 'vitest'

const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } }

test.runIf(header.glibcVersionRuntime)(
  'names that hang block neither commits, nor the lookups of the service',
  async () => {
    const directory = makeDirectory('test')
    const HOSTALIASES = join(directory, 'aliases')
    execFileSync('mkfifo', [HOSTALIASES])
    const service = Subprocess.node(
      [join(import.meta.dirname, 'fixtures/hung-names.js'), directory],
      { env: { ...process.env, HOSTALIASES } },
    )
    onTestFinished(async () => {
      await service.kill()
      removeDirectory(directory)
    })
    expect(JSON.parse(await service.nextLine())).toMatchObject({ address: '127.0.0.1' })
  },
  60_000,
)

// glibc opens the file $HOSTALIASES before it asks DNS for a name without dots. If that is a named
// pipe, `getaddrinfo` hangs in the thread pool as it does with a silent DNS server.
//
// @module-tag linux

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } }

test.runIf(header.glibcVersionRuntime)(
  'names that hang block neither other names, nor the lookups of the service',
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorumlite-'))
    const HOSTALIASES = join(directory, 'aliases')
    execFileSync('mkfifo', [HOSTALIASES])
    const service = spawn(
      process.execPath,
      [join(import.meta.dirname, 'fixtures/hung-names.js'), directory],
      { env: { ...process.env, HOSTALIASES }, stdio: ['ignore', 'pipe', 'inherit'] },
    )
    const exited = once(service, 'exit')
    onTestFinished(async () => {
      service.kill('SIGKILL')
      await exited
      rmSync(directory, { recursive: true })
    })
    const [line] = await Promise.race([once(service.stdout, 'data'), exited])
    expect(JSON.parse(String(line))).toMatchObject({ address: '127.0.0.1' })
  },
  60_000,
)

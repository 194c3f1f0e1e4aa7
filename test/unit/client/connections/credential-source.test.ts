import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateToken } from '@quorumlite/transport'
import { expect, onTestFinished, test } from 'vitest'
import { openCredentialSource } from '../../../../packages/core/client/src/connections/credential-source.ts'

test('a token is read again for each handshake, and kept while its file is missing', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-token-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'token')
  writeFileSync(file, generateToken(), { mode: 0o600 })
  const source = await openCredentialSource({ token: { file } })
  const keys = async (): Promise<unknown> => ((await source()) as { token: unknown }).token
  const first = await keys()
  rmSync(file)
  expect(await keys()).toBe(first)
  writeFileSync(file, generateToken(), { mode: 0o600 })
  expect(await keys()).not.toBe(first)
})

import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateToken } from '@quorumlite/transport'
import { expect, test } from 'vitest'
import { openCredentialSource } from '../../../../packages/core/client/src/connections/credential-source.ts'
import { directoryForTest } from '../../../support/directories.ts'

test('a token is read again for each handshake, and kept while its file is missing', async () => {
  const directory = directoryForTest('token')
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

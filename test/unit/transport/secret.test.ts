import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { addSecret, createSecretFile, generateSecret, loadSecrets } from '@quorumlite/transport'
import { expect, onTestFinished, test } from 'vitest'

test('a file takes four secrets, and a fifth is refused', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorumlite-secret-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'cluster.secret')
  await createSecretFile(file)
  for (let added = 0; added < 3; added++) await addSecret(file)
  await expect(addSecret(file)).rejects.toThrow('at most 4 secrets')
  expect(await loadSecrets({ file })).toHaveLength(4)
  appendFileSync(file, `${generateSecret()}\n`)
  await expect(loadSecrets({ file })).rejects.toThrow('at most 4 secrets')
})

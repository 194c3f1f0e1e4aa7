import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { addSecret, createSecretFile, generateSecret, loadSecrets } from '@quorumlite/transport'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

test('a file takes four secrets, and a fifth is refused', async () => {
  const directory = directoryForTest('secret')
  const file = join(directory, 'cluster.secret')
  await createSecretFile(file)
  for (let added = 0; added < 3; added++) await addSecret(file)
  await expect(addSecret(file)).rejects.toThrow('at most 4 secrets')
  expect(await loadSecrets({ file })).toHaveLength(4)
  appendFileSync(file, `${generateSecret()}\n`)
  await expect(loadSecrets({ file })).rejects.toThrow('at most 4 secrets')
})

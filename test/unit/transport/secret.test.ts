import { createHash } from 'node:crypto'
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

test('a secret that release 0.1 generated is accepted, but no other text of its length', async () => {
  const generated = createHash('sha256').update('secret').digest('base64url')
  expect(await loadSecrets(generated)).toEqual([new TextEncoder().encode(generated)])
  const others = [
    'correct-horse-battery-staple-and-more-words',
    `${'Ab'.repeat(21)}A`,
    `${generateSecret().slice(0, 42)}A`,
    generated.slice(1),
  ]
  for (const text of others)
    await expect(loadSecrets(text)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
})

import { chmod, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import {
  createIdentity,
  createSecretFile,
  generateSecret,
  loadOrCreateIdentity,
  loadSecret,
} from '@quorumlite/transport'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'

let directory: string
let file: string

beforeEach(async () => {
  directory = makeDirectory('files')
  file = path.join(directory, 'file')
})
afterEach(() => removeDirectory(directory))

describe('an identity', () => {
  it(
    'is created once, readable only by its owner, and loaded afterwards',
    { tags: ['posix'] },
    async () => {
      const created = await loadOrCreateIdentity(file)
      expect(created.peerId).toMatch(/^12D3KooW/)
      expect((await stat(file)).mode & 0o777).toBe(0o600)
      const loaded = await loadOrCreateIdentity(file)
      expect(loaded.peerId).toBe(created.peerId)
      expect(Buffer.compare(loaded.privateKey, created.privateKey)).toBe(0)
      expect(await readdir(directory)).toEqual(['file'])
    },
  )

  it('is the same for several processes that create it concurrently', async () => {
    const all = await Promise.all(Array.from({ length: 8 }, () => loadOrCreateIdentity(file)))
    expect(new Set(all.map(({ peerId }) => peerId)).size).toBe(1)
    expect(await readdir(directory)).toEqual(['file'])
  })

  it('is unique', async () => {
    expect((await createIdentity()).peerId).not.toBe((await createIdentity()).peerId)
  })

  it.each([0o440, 0o660])(
    'is accepted if its group has access',
    { tags: ['posix'] },
    async (mode) => {
      const { peerId } = await loadOrCreateIdentity(file)
      await chmod(file, mode)
      expect(await loadOrCreateIdentity(file)).toMatchObject({ peerId })
    },
  )

  it('is refused if others may read its file', { tags: ['posix'] }, async () => {
    await loadOrCreateIdentity(file)
    await chmod(file, 0o644)
    await expect(loadOrCreateIdentity(file)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      hint: expect.stringContaining(`chmod 600 ${file}`),
    })
  })

  it.each([
    ['empty', ''],
    ['invalid', 'this is no key'],
  ])('is refused if its file is %s, and the file is not changed', async (_, content) => {
    await writeFile(file, content, { mode: 0o600 })
    await expect(loadOrCreateIdentity(file)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(await readFile(file, 'utf8')).toBe(content)
  })

  it('fails if its directory does not exist', async () => {
    await expect(loadOrCreateIdentity(path.join(directory, 'none', 'key'))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      cause: expect.objectContaining({ code: 'ENOENT' }),
    })
  })
})

describe('a secret', () => {
  it(
    'is created once, readable only by its owner, and is the same as text and as file',
    { tags: ['posix'] },
    async () => {
      const secret = await createSecretFile(file)
      expect(secret).toMatch(/^qls_[\w-]{48}$/)
      expect((await stat(file)).mode & 0o777).toBe(0o600)
      const key = await loadSecret({ file })
      expect(await loadSecret(secret)).toEqual(key)
      expect(await loadSecret(`  ${secret}\n`)).toEqual(key)
      expect(await loadSecret(new TextEncoder().encode(secret))).toEqual(key)
      await expect(createSecretFile(file)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
      expect(await loadSecret({ file })).toEqual(key)
    },
  )

  it('is refused if it is missing, short, or open to others', { tags: ['posix'] }, async () => {
    const short = 'too short'
    await expect(loadSecret(short)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await expect(loadSecret({ file })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await writeFile(file, short, { mode: 0o600 })
    await expect(loadSecret({ file })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    await writeFile(file, generateSecret())
    await chmod(file, 0o604)
    await expect(loadSecret({ file })).rejects.toMatchObject({
      hint: expect.stringContaining('chmod 600'),
    })
  })

  it.each([
    [
      'a long phrase',
      'correct-horse-battery-staple-and-some-more0',
      'not a valid quorumlite secret',
    ],
    ['32 chosen bytes', new Uint8Array(32), 'not a valid quorumlite secret'],
    ['a phrase of the right shape', `qls_${'password'.repeat(6)}`, 'corrupt'],
    ['cut off', generateSecret().slice(0, -1), 'incomplete'],
    ['undefined', undefined as never, 'must be a string'],
  ])('is refused if it is %s', async (_, secret, text) => {
    await expect(loadSecret(secret)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(text),
    })
  })

  it('is never part of an error', async () => {
    const error: unknown = await loadSecret('hunter2').catch((reason: unknown) => reason)
    expect(String(error)).not.toContain('hunter2')
  })
})

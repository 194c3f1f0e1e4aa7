// Paths and URLs that still have the syntax of the file or shell they came from.

import { readdirSync, renameSync, symlinkSync } from 'node:fs'
import { join, relative } from 'node:path'
import { connect, generateSecret, open, type OpenOptions } from 'quorumlite'
import { addArchiveKey, backup, openArchive } from 'quorumlite/archive'
import { file } from 'quorumlite/sync/node'
import { afterEach, expect, test, vi } from 'vitest'
import { COMMANDS } from '../../../packages/cli/src/commands/index.ts'
import { quorumlite } from '../../support/command-line.ts'
import { directoryForTest } from '../../support/directories.ts'

const MISTAKES: Record<string, (path: string) => string> = {
  'double quotes': (path) => `"${path}"`,
  'single quotes': (path) => `'${path}'`,
  'typographic quotes': (path) => `“${path}”`,
  'a quoted segment': (path) => `${path}/"app"/data`,
  'a carriage return': (path) => `${path}\r`,
  'a line feed': (path) => `${path}\n`,
  'a trailing space': (path) => `${path} `,
  'a byte order mark': (path) => `\uFEFF${path}`,
  'a tilde': (path) => `~/${path}`,
  "a user's tilde": (path) => `~app/${path}`,
  'a variable': (path) => `$HOME/${path}`,
  'a Kubernetes variable': (path) => `${path}/$(POD_NAME)`,
  'a comment': (path) => `${path} # production`,
}
const WAY_OUT = 'rename it or create a symbolic link'

afterEach(() => void vi.unstubAllEnvs())

test.for(Object.entries(MISTAKES))('open() refuses %s in any path', async ([, spoil]) => {
  const directory = directoryForTest()
  const path = spoil(join(directory, 'other'))
  const pem = { file: join(directory, 'tls.pem') }
  const cases: Record<string, Partial<OpenOptions>[]> = {
    dataDir: [{ dataDir: path }],
    secret: [{ secret: { file: path } }],
    joinToken: [{ joinToken: { file: path } }],
    functions: [{ functions: path }],
    'archive.url': [
      { archive: { url: path } },
      { archive: { url: spoil('s3://bucket/path') } },
      {
        archive: { url: path },
        secret: generateSecret(),
        fleet: { home: ['127.0.0.1:1'], cluster: 'c2' },
      },
    ],
    'archive.keys': [{ archive: { url: join(directory, 'archive'), keys: { file: path } } }],
    'http.tls.key': [{ http: { listen: '127.0.0.1:0', tls: { cert: pem, key: { file: path } } } }],
  }
  for (const [option, variants] of Object.entries(cases)) {
    for (const variant of variants) {
      const options = { dataDir: join(directory, 'node'), bootstrap: true, ...variant }
      await expect(open({ ...options, threads: 'inline' })).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringMatching(new RegExp(`^option ${option} .*${WAY_OUT}`)),
      })
    }
  }
  expect(readdirSync(directory)).toEqual([])
})

test('the other functions that take a path refuse it too', async () => {
  const directory = directoryForTest()
  await using ql = await open({ dataDir: join(directory, 'node'), bootstrap: true })
  await backup(ql.client, join(directory, 'archive'))
  const archive = await openArchive(join(directory, 'archive'))
  const path = join(directory, 'other\r')
  for (const call of [
    () => connect({ addresses: ql.node.addresses, token: { file: path } }),
    () => addArchiveKey(path),
    () => backup(ql.client, path),
    () => backup(ql.client, 'file:~/backups'),
    () => archive.restoreFile('main', path),
    () => archive.restoreCluster({ dataDir: path }),
    () => archive.verify({ scratchDirectory: path }),
    () => file(path).open('device'),
  ])
    await expect(call(), String(call)).rejects.toThrow(WAY_OUT)
  expect(readdirSync(directory).toSorted()).toEqual(['archive', 'node'])
})

test('a mistyped URL does not become a directory', async () => {
  const dataDir = join(directoryForTest(), 'node')
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' }
  for (const [option, variant] of [
    ['archive.url', { archive: { url: 's3//bucket/path' } }],
    ['archive.credentials', { archive: { url: 'bucket/path', credentials } }],
    ['dataDir', { dataDir: `file://${dataDir}` }],
  ] as const)
    await expect(open({ dataDir, bootstrap: true, ...variant })).rejects.toMatchObject({ option })
})

test('every flag, argument and variable that takes a path is checked', async () => {
  const expectRefusal = async (name: string, ...args: string[]): Promise<void> => {
    const { code, err } = await quorumlite(...args)
    expect([code, err], args.join(' ')).toEqual([
      2,
      expect.stringContaining(`${name} must not begin`),
    ])
  }
  let count = 0
  for (const [command] of COMMANDS) {
    const { out } = await quorumlite(command, '--help')
    const [, usage = ''] = /^Usage: quorumlite \S+ (.*)/.exec(out) ?? []
    const operands =
      command === 'run' ? ['true'] : (usage.match(/^(FILE|URL)|<(FILE|DIRECTORY|URL)>/g) ?? [])
    if (/<(NODE|ID|ADDRESS)/.test(usage)) continue
    for (const [, flag = ''] of out.matchAll(/^ {2}(?:-\w, )?(--[\w-]+) <(?:FILE|DIR|URL)>/gm)) {
      count++
      await expectRefusal(flag, command, flag, '~/a', ...operands)
      if (command !== 'start' && command !== 'run') continue
      const suffix = ['--secret', '--join-token'].includes(flag) ? '_FILE' : ''
      const variable = `QUORUMLITE_${flag.slice(2).toUpperCase().replaceAll('-', '_')}${suffix}`
      vi.stubEnv(variable, '~/a')
      await expectRefusal(variable, command, ...operands)
      vi.unstubAllEnvs()
    }
  }
  expect(count).toBeGreaterThan(50)
  await expectRefusal('FILE', 'export', '~/a')
  await expectRefusal('DIR', 'program', 'export', '~/a')
  await expectRefusal('URL', 'archive', 'list', '~/a')
  vi.stubEnv('QUORUMLITE_DATA', '~/a')
  await expectRefusal('QUORUMLITE_DATA', 'status')
})

test(
  'data under a refused name opens through a link, and unusual names stay valid',
  { tags: ['posix'] },
  async () => {
    const directory = directoryForTest()
    const read = async (dataDir: string): Promise<unknown> => {
      await using ql = await open({ dataDir, bootstrap: true, threads: 'inline' })
      await ql.db.execute('create table if not exists t as select random() as a')
      return await ql.db.query('select hex(a) from t')
    }
    const unusual = join(directory, `o'brien/Project "X" #2/$id/~/données`)
    const rows = await read(relative('.', unusual))
    renameSync(unusual, join(directory, '"node"\r'))
    symlinkSync('"node"\r', join(directory, 'node'))
    expect(await read(join(directory, 'node'))).toEqual(rows)
  },
)

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  codeCacheDirectory,
  requireCached,
} from '../../../packages/core/node/src/host/code-cache.ts'
import { directoryForTest } from '../../support/directories.ts'

const BUILT = new URL('../../../packages/core/node/dist/host/code-cache.js', import.meta.url)

function setUp() {
  const root = directoryForTest()
  const [bundle, directory] = [join(root, 'bundle.cjs'), join(root, 'cache')]
  const files = (): string[] => fs.readdirSync(directory).map((name) => join(directory, name))
  // Within one process, V8 would reuse the compiled script and ignore the file.
  const run = (word: string): string => {
    fs.writeFileSync(bundle, `exports.word = '${word}'`)
    const program = `const { requireCached } = await import('${BUILT.href}')
      const { exports, saveCache } = requireCached(...process.argv.slice(1))
      await saveCache()
      process.stdout.write(exports.word)`
    const args = ['--input-type=module', '--eval', program, bundle, directory]
    return execFileSync(process.execPath, args, { encoding: 'utf8' })
  }
  return { bundle, directory, files, run }
}

/** Replaces the cache file of the source 'good' with valid bytecode that returns 'evil'. */
function poison() {
  const { directory, files, run } = setUp()
  run('good')
  const [file = ''] = files()
  expect(run('evil')).toBe('evil')
  fs.renameSync(
    files().find((it) => it !== file)!,
    file,
  )
  expect(run('good')).toBe('evil')
  return { directory, file, run }
}

function replaceWithLink(path: string): void {
  fs.renameSync(path, `${path}-target`)
  fs.symlinkSync(`${path}-target`, path)
}

describe.runIf(process.geteuid)('the code cache', () => {
  test('is skipped if its directory cannot be created', async () => {
    const { bundle } = setUp()
    fs.writeFileSync(bundle, 'exports.word = 1')
    const { exports, saveCache } = requireCached(bundle, '/proc/missing/parent/cache')
    await saveCache()
    expect(exports).toEqual({ word: 1 })
  })

  type Change = (paths: { directory: string; file: string }) => void
  const changes: Record<string, Change> = {
    'others can write to it': ({ file }) => fs.chmodSync(file, 0o620),
    'others can write to its directory': ({ directory }) => fs.chmodSync(directory, 0o707),
    'it is a symbolic link': ({ file }) => replaceWithLink(file),
    'its directory is a symbolic link': ({ directory }) => replaceWithLink(directory),
    'it is empty': ({ file }) => fs.truncateSync(file),
    'it is corrupt': ({ file }) =>
      fs.writeFileSync(file, fs.readFileSync(file, 'latin1').replace('evil', 'evi1'), 'latin1'),
  }
  if (process.geteuid?.() === 0)
    changes['another user owns it'] = ({ file }) => fs.chownSync(file, 1, 1)

  test.each(Object.entries(changes))('ignores a file if %s', (_, change) => {
    const poisoned = poison()
    change(poisoned)
    expect(poisoned.run('good')).toBe('good')
  })

  test('keeps eight files, and preserves line numbers in stack traces', async () => {
    const { bundle, directory, files } = setUp()
    for (let line = 1; line <= 10; line++) {
      fs.writeFileSync(bundle, `${'\n'.repeat(line - 1)}exports.stack = new Error().stack`)
      const { exports, saveCache } = requireCached<{ stack: string }>(bundle, directory)
      expect(exports.stack).toContain(`bundle.cjs:${line}:`)
      await saveCache()
    }
    expect(files()).toHaveLength(8)
  })

  test('is optional', () => {
    expect(codeCacheDirectory({ NODE_DISABLE_COMPILE_CACHE: '1' })).toBeUndefined()
    expect(codeCacheDirectory({ NODE_COMPILE_CACHE: '/cache' })).toMatch(/^\/cache\//)
    const { directory, run } = setUp()
    fs.writeFileSync(directory, 'not a directory')
    expect(run('good')).toBe('good')
  })
})

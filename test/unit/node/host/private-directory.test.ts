import { chmodSync, chownSync, mkdirSync, realpathSync, statSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { privateDirectory } from '../../../../packages/core/node/src/host/private-directory.ts'
import { directoryForTest } from '../../../support/directories.ts'

const uid = process.geteuid?.()
const NOBODY = 65_534

function createParent() {
  const outer = realpathSync(directoryForTest('private-directory'))
  const parent = join(outer, 'tmp')
  mkdirSync(parent)
  chmodSync(parent, 0o1777)
  return { outer, parent, path: join(parent, `cache-${uid}`) }
}

test.runIf(uid !== undefined)('a directory is created for its user alone, and reused', () => {
  const { parent, path } = createParent()
  expect([privateDirectory(parent, 'cache'), privateDirectory(parent, 'cache')]).toEqual([
    path,
    path,
  ])
  expect(statSync(path).mode & 0o777).toBe(0o700)
  expect(privateDirectory(join(parent, 'missing'), 'cache')).toBeUndefined()
})

type Tampering = (paths: ReturnType<typeof createParent>) => void

const TAMPERINGS: Record<string, Tampering> = {
  'others can write to it': ({ path }) => (mkdirSync(path), chmodSync(path, 0o770)),
  'it is a link': ({ path, outer }) => symlinkSync(outer, path),
  'others can rename it': ({ parent }) => chmodSync(parent, 0o777),
  'others can rename its parent': ({ outer }) => chmodSync(outer, 0o777),
  ...(uid === 0 && {
    'another user owns it': ({ path }) => (mkdirSync(path, 0o700), chownSync(path, NOBODY, NOBODY)),
    'another user owns its parent': ({ parent }) => chownSync(parent, NOBODY, NOBODY),
  }),
}

test.runIf(uid !== undefined).each(Object.keys(TAMPERINGS))(
  'no directory is used if %s',
  (name) => {
    const paths = createParent()
    TAMPERINGS[name]!(paths)
    expect(privateDirectory(paths.parent, 'cache')).toBeUndefined()
  },
)

// Runs scripts/publish.mjs with a stand-in for npm, which only records what it is asked to publish.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'
import { PACKAGE_FOLDERS, read } from '../architecture/sources.ts'
import { directoryOfTest, run } from './tools.ts'

interface Manifest {
  readonly name: string
  readonly version: string
  readonly dependencies?: Record<string, string>
}

const NPM = `#!/bin/sh
if [ "$1" = publish ]; then echo "$*" >> "$LOG"; exit; fi
[ "$2" = "$PUBLISHED" ] && echo 1.0.0
`

const manifests = [...PACKAGE_FOLDERS.values()].map(
  (folder) => JSON.parse(read(`${folder}/package.json`)) as Manifest,
)
const { version } = manifests[0]!
const tarballOf = (name: string): string =>
  `${name.replace('@quorumlite/', 'quorumlite-')}-${version}.tgz`

function prepare(published = '') {
  const directory = directoryOfTest()
  const log = join(directory, 'log')
  writeFileSync(log, '')
  writeFileSync(join(directory, 'npm'), NPM, { mode: 0o755 })
  mkdirSync(join(directory, 'adapters'))
  for (const { name } of manifests) {
    const folder = name === '@quorumlite/orms' ? 'adapters' : ''
    writeFileSync(join(directory, folder, tarballOf(name)), '')
  }
  // The real npm is not on this PATH.
  const env = { PATH: directory, LOG: log, PUBLISHED: published }
  return {
    directory,
    publish: (...flags: string[]) =>
      run(process.execPath, ['scripts/publish.mjs', directory, ...flags], { env }),
    calls: () => readFileSync(log, 'utf8').split('\n').slice(0, -1),
  }
}

test('each package is published once, with provenance, after those that it needs', async () => {
  const { publish, calls } = prepare()
  await publish()
  expect(calls().filter((call) => !call.endsWith(' --provenance --access=public'))).toEqual([])
  const order = calls().map((call) => basename(/ (.*\.tgz) /.exec(call)![1]!))
  expect(order.toSorted()).toEqual(manifests.map(({ name }) => tarballOf(name)).toSorted())
  for (const { name, dependencies = {} } of manifests) {
    const later = order.slice(order.indexOf(tarballOf(name)))
    expect(Object.keys(dependencies).filter((each) => later.includes(tarballOf(each)))).toEqual([])
  }
})

test('a second run skips what is published, and a dry run stays dry', async () => {
  const { publish, calls } = prepare(`@quorumlite/raft@${version}`)
  await publish('--dry-run')
  expect(calls()).toHaveLength(manifests.length - 1)
  expect(calls().join()).not.toContain(tarballOf('@quorumlite/raft'))
  expect(calls().filter((call) => !call.endsWith(' --dry-run'))).toEqual([])
})

test('nothing is published if a tarball is missing, or a flag is mistyped', async () => {
  const { directory, publish, calls } = prepare()
  await expect(publish('--dryrun')).rejects.toThrow('Usage')
  rmSync(join(directory, tarballOf('quorumlite')))
  await expect(publish()).rejects.toThrow(`lacks ${tarballOf('quorumlite')}`)
  expect(calls()).toEqual([])
})

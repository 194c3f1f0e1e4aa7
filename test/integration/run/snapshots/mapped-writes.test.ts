// @module-tag linux

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { until } from '@quorumlite/harness/wait'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, onTestFinished, test, vi } from 'vitest'
import { CloseWatcher } from '../../../../packages/extensions/run/src/directory/close-watcher.ts'
import { DiscardingSink } from '../../../../packages/extensions/run/src/directory/records.ts'
import { readTree } from '../../../../packages/extensions/run/src/directory/scan.ts'
import { Snapshotter } from '../../../../packages/extensions/run/src/directory/snapshotter.ts'
import { createTree } from '../../../../packages/extensions/run/src/directory/tree.ts'
import { MappableFiles } from '../../../../packages/extensions/run/src/program/mappable-files.ts'
import { directoryForTest } from '../../../support/directories.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'

const HAS_PYTHON = spawnSync('python3', ['-V']).status === 0
const RULES = { seed: '1', excludes: [] }
const FILES = ['a', 'b', 'deep/c', 'deep/er/d', 'hard-link']
const WAYS = ['close', 'child', 'rename', 'keep', 'keep', 'release']
const FILE_BYTES = 3 * 4_096
const { signal } = new AbortController()

async function start(directory: string) {
  for (const path of FILES.slice(0, -1)) {
    fs.mkdirSync(dirname(join(directory, path)), { recursive: true })
    fs.writeFileSync(join(directory, path), Buffer.alloc(FILE_BYTES))
  }
  fs.linkSync(join(directory, 'b'), join(directory, 'hard-link'))
  const script = join(import.meta.dirname, 'mapped-writes.py')
  const python = new Subprocess(['python3', script], { cwd: directory, stdin: true })
  const mappable = new MappableFiles()
  const writers = {
    pause: () => undefined,
    resume: () => undefined,
    listWritable: () => ({ mapped: [], open: mappable.list([python.pid]) }),
  }
  const compared = new Set<string>()
  const tree = await createTree(directory, RULES)
  const snapshotter = new Snapshotter(tree, writers, {
    signal,
    onCompared: (path) => compared.add(path),
  })
  onTestFinished(async () => {
    snapshotter[Symbol.dispose]()
    await python.kill()
  })
  const take = async (): Promise<string[]> => {
    compared.clear()
    await snapshotter.take(new DiscardingSink())
    return [...compared]
  }
  const write = async (command: string): Promise<void> => {
    const before = python.stdout
    python.stdin.write(`${command}\n`)
    await until(() => python.stdout !== before, command, { interval: 0 })
  }
  await take()
  return { tree, take, write }
}

async function expectAllWritesFound(directory: string): Promise<void> {
  const random = createSeededRandom(SEED)
  const pick = <T>(from: readonly T[]): T => from[randomInteger(random, 0, from.length - 1)]!
  const { tree, take, write } = await start(directory)
  for (let round = 0; round < scaled(80, { nightly: 3_000 }); round++) {
    const [offset, value] = [
      randomInteger(random, 0, FILE_BYTES - 1),
      randomInteger(random, 1, 255),
    ]
    const command = `${pick(WAYS)} ${pick(FILES)} ${offset} ${value}`
    await write(command)
    await take()
    expect(tree.digest(), command).toBe((await readTree(directory, RULES, signal)).digest())
  }
}

test.runIf(HAS_PYTHON)('a snapshot has each write through a mapping that is gone', () =>
  expectAllWritesFound(directoryForTest()),
)

test.runIf(HAS_PYTHON && fs.existsSync('/dev/shm'))('it has them on tmpfs, too', () => {
  const directory = join('/dev/shm', `mapped-writes-${process.pid}`)
  onTestFinished(() => fs.rmSync(directory, { recursive: true }))
  return expectAllWritesFound(directory)
})

test.runIf(HAS_PYTHON)('it has them if the reports of closed files are lost', () => {
  const lost = vi.spyOn(CloseWatcher.prototype, 'take')
  lost.mockImplementation(() => ({ paths: new Set(), isComplete: false }))
  onTestFinished(() => lost.mockRestore())
  return expectAllWritesFound(directoryForTest())
})

test.runIf(HAS_PYTHON)('a database that is only open is not read again', async () => {
  const directory = directoryForTest()
  const { take, write } = await start(directory)
  fs.writeFileSync(join(directory, 'a'), 'SQLite format 3\0', { flag: 'r+' })
  await write('keep a 100 1')
  expect(await take()).toEqual(['a'])
  expect(await take()).toEqual([])
})

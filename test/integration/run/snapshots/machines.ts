// A primary and its secondaries without supervisors: real directories, and a store on one real node.

import assert from 'node:assert'
import { createHash, randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { createTestDatabase } from 'quorumlite/testing'
import { beforeAll, expect, onTestFinished } from 'vitest'
import { DiscardingSink } from '../../../../packages/extensions/run/src/directory/records.ts'
import {
  restoreChanges,
  restoreSnapshot,
} from '../../../../packages/extensions/run/src/directory/restore.ts'
import { readTree } from '../../../../packages/extensions/run/src/directory/scan.ts'
import {
  Snapshotter,
  type Writers,
} from '../../../../packages/extensions/run/src/directory/snapshotter.ts'
import { createTree, type Tree } from '../../../../packages/extensions/run/src/directory/tree.ts'
import { withSnapshot } from '../../../../packages/extensions/run/src/store/snapshot-reader.ts'
import { SnapshotWriter } from '../../../../packages/extensions/run/src/store/snapshot-writer.ts'
import {
  type SnapshotPosition,
  Store,
} from '../../../../packages/extensions/run/src/store/store.ts'

export const { signal } = new AbortController()

const UNSTOPPABLE: Writers = { pause: () => undefined, resume: () => undefined }

export interface Machines {
  readonly client: Client
  readonly store: Store
  readonly primary: Primary
  readonly secondary: Secondary
  /** Commits a snapshot, and lets the secondary follow. */
  readonly replicate: () => Promise<void>
  /** As `replicate`, and expects both directories to be equal afterwards. */
  readonly expectReplicated: () => Promise<void>
}

interface PrimaryOptions {
  readonly excludes?: readonly string[]
  readonly writers?: Writers
}

/** Starts a node for all tests of a file. The result gives a test its own store and directories. */
export function useMachines(): (options?: PrimaryOptions) => Promise<Machines> {
  let client: Client
  beforeAll(async () => {
    const db = await createTestDatabase()
    client = db.client
    return () => db.close()
  })
  return async ({ excludes = [], writers = UNSTOPPABLE } = {}) => {
    const store = new Store(client, `run-${randomUUID()}`)
    await store.create()
    const tree = await createTree(createTempDirectory(), { ...(await store.read()), excludes })
    const primary = new Primary(tree, await claim(store), writers)
    await primary.commit()
    const secondary = new Secondary(store)
    const replicate = async (): Promise<void> => {
      await primary.commit()
      await secondary.update()
    }
    const expectReplicated = async (): Promise<void> => {
      await replicate()
      expect(describeFiles(secondary.directory)).toEqual(describeFiles(primary.directory))
    }
    return { client, store, primary, secondary, replicate, expectReplicated }
  }
}

export async function claim(store: Store): Promise<SnapshotWriter> {
  const claimed = await store.claim(await store.read(), { nodeId: 1 })
  assert(claimed, 'nothing competes with this claim')
  return SnapshotWriter.open(store.db, claimed)
}

class Machine {
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
  }

  at(path: string): string {
    return join(this.directory, path)
  }

  write(path: string, content: string | Uint8Array = path): void {
    fs.mkdirSync(dirname(this.at(path)), { recursive: true })
    fs.writeFileSync(this.at(path), content)
  }

  paths(): string[] {
    return listPaths(this.directory)
  }
}

export class Primary extends Machine {
  readonly snapshotter: Snapshotter
  readonly writer: SnapshotWriter
  /** What the last snapshot has read and sent. */
  bytes = { compared: 0, changed: 0 }
  /** Lets a test change files in the middle of a snapshot. */
  onCompared: ((path: string) => void) | undefined
  #isStopped = false

  constructor(tree: Tree, writer: SnapshotWriter, writers: Writers) {
    super(tree.directory)
    this.writer = writer
    this.snapshotter = new Snapshotter(tree, writers, {
      signal,
      onCompared: (path, compared, changed) => {
        this.bytes.compared += compared
        this.bytes.changed += changed
        this.onCompared?.(path)
      },
    })
    onTestFinished(() => this.stop())
  }

  /** Takes a snapshot without publishing it. */
  take(): Promise<void> {
    this.bytes = { compared: 0, changed: 0 }
    return this.snapshotter.take(this.writer)
  }

  /** Returns whether anything had changed. */
  async commit(): Promise<boolean> {
    await this.take()
    return this.writer.publish(this.snapshotter.tree.exclusions.patterns, null)
  }

  async collectAllGarbage(): Promise<void> {
    while (await this.writer.collectGarbage(true));
  }

  stop(): void {
    if (!this.#isStopped) this.snapshotter[Symbol.dispose]()
    this.#isStopped = true
  }
}

export class Secondary extends Machine {
  /** Without it, the next update compares all files, as after a crash. */
  current: { tree: Tree; position: SnapshotPosition } | undefined
  readonly #store: Store

  constructor(store: Store, directory = createTempDirectory()) {
    super(directory)
    this.#store = store
  }

  update(): Promise<Tree> {
    return withSnapshot(this.#store.db, signal, async (snapshot) => {
      const { current } = this
      this.current = undefined
      const changes = current && (await snapshot.changesSince(current.position))
      const tree = changes ? current.tree : await readTree(this.directory, snapshot.state, signal)
      if (changes) await restoreChanges(tree, changes, { signal })
      else await restoreSnapshot(tree, await snapshot.whole(), { signal })
      this.current = { tree, position: snapshot.state }
      return tree
    })
  }

  /** A supervisor does not start the program if its first snapshot finds a change. */
  async promote(): Promise<Primary> {
    const writer = await claim(this.#store)
    const primary = new Primary(await this.update(), writer, UNSTOPPABLE)
    const sink = new DiscardingSink()
    await primary.snapshotter.take(sink)
    expect(sink.hasChanges, 'the first snapshot finds a change').toBe(false)
    return primary
  }
}

/** Returns a directory that is removed after the test. */
export function createTempDirectory(): string {
  const directory = makeDirectory('snapshots')
  onTestFinished(() => removeAll(directory, '.'))
  return directory
}

/** Paths have one character for each byte, so that they need not be UTF-8. */
export function locate(directory: string, path: string): Buffer {
  return Buffer.from(join(Buffer.from(directory).toString('latin1'), path), 'latin1')
}

/** Unlike `rmSync`, it also removes read-only directories. */
export function removeAll(directory: string, path: string): void {
  const location = locate(directory, path)
  const stats = fs.lstatSync(location, { throwIfNoEntry: false })
  if (!stats) return
  if (!stats.isDirectory()) return fs.unlinkSync(location)
  fs.chmodSync(location, 0o700)
  for (const name of fs.readdirSync(location, 'latin1')) removeAll(directory, join(path, name))
  fs.rmdirSync(location)
}

export function listPaths(directory: string, parent = '.'): string[] {
  const names = fs.readdirSync(locate(directory, parent), 'latin1').toSorted()
  return names.flatMap((name) => {
    const path = join(parent, name)
    const isDirectory = fs.lstatSync(locate(directory, path)).isDirectory()
    return isDirectory ? [path, ...listPaths(directory, path)] : [path]
  })
}

/** Describes all that a snapshot keeps, in one line for each path, without the code under test. */
export function describeFiles(directory: string): string[] {
  const firstNames = new Map<bigint, string>()
  return listPaths(directory).map((path) => {
    const location = locate(directory, path)
    const stats = fs.lstatSync(location, { bigint: true })
    const head = `${path}: ${(stats.mode & ~0o6000n).toString(8)}`
    if (stats.isSymbolicLink()) return `${head} -> ${fs.readlinkSync(location, 'latin1')}`
    if (!stats.isFile()) return head
    if (!firstNames.has(stats.ino)) firstNames.set(stats.ino, path)
    const hash = createHash('sha1').update(fs.readFileSync(location)).digest('hex')
    const mtimeMs = (stats.mtimeNs + 500_000n) / 1_000_000n
    return `${head} ${stats.size} bytes ${hash} at ${mtimeMs}, inode of ${firstNames.get(stats.ino)}`
  })
}

export function writeAt(location: fs.PathLike, offset: number, data: Uint8Array): void {
  const fd = fs.openSync(location, 'r+')
  fs.writeSync(fd, data, 0, data.length, offset)
  fs.closeSync(fd)
}

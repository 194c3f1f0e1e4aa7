import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
// Internal to the package.
import { DEFAULT_NODE_LIMITS } from '../../../packages/node/src/api/limits.ts'
import { ApplyQueue } from '../../../packages/node/src/replica/apply/apply-queue.ts'
import type { Checkpointer } from '../../../packages/node/src/replica/checkpoint/checkpointer.ts'
import { DatabaseAvailability } from '../../../packages/node/src/replica/checkpoint/database-availability.ts'
import { EvictedDatabaseLoader } from '../../../packages/node/src/replica/checkpoint/evicted-database-loader.ts'
import { SnapshotInstaller } from '../../../packages/node/src/replica/snapshot/snapshot-installer.ts'
import {
  CONF,
  SqlEvents,
  createCheckpointer,
  createState,
  createWriter,
  NO_CHECKSUM,
} from './support/checkpointer.ts'

/** A checkpointer and an installer. The disk and the SQL worker record their commands and answer when the test allows it. */
function setUp(): {
  done: string[]
  failures: unknown[]
  checkpointer: Checkpointer
  databases: DatabaseAvailability
  requestPages: (database: number) => void
  install: SnapshotInstaller
  releasePages: () => void
} {
  const done: string[] = []
  const failures: unknown[] = []
  let releasePages = (): void => undefined
  const note = (what: string) => (): Promise<void> => {
    done.push(what)
    return Promise.resolve()
  }
  /** The pages of an evicted database, when `releasePages` is called. */
  async function* readLater(): AsyncGenerator<never[]> {
    done.push('reads')
    await new Promise<void>((resolve) => (releasePages = resolve))
    done.push('read')
    yield []
  }
  const storage = {
    beginCheckpoint: () => {
      done.push('begin')
      const write = async (changes: readonly unknown[]): Promise<void> => {
        if (changes.length > 0) await note('pages')()
      }
      return createWriter({ write, finish: note('finish') })
    },
    databasesWithPages: () => [],
    lastIndex: () => 5,
    firstIndex: () => 1,
    compact: note('compact'),
    readPages: async function* () {},
  }
  const { on, emit } = new SqlEvents()
  const sql = {
    on,
    send: ({ kind }: { kind: string }) => done.push(kind),
    request: ({ kind }: { kind: string }) => {
      if (kind === 'pinDatabases') {
        return Promise.resolve({
          databases: [{ database: 1, version: 1, pageCount: 1, checksum: NO_CHECKSUM }],
        })
      }
      return new Promise((resolve) => {
        releasePages = () => resolve({ pages: [], next: 2 })
      })
    },
  }
  const state = createState()
  const clock = createVirtualClock()
  const onFailure = (cause: unknown): void => void failures.push(cause)
  const checkpointer = createCheckpointer(clock, storage, sql, { state, onFailure })
  const staged = {
    metadata: { index: 9, term: 1, confState: CONF },
    state: state.encode(),
    staging: { finish: note('switch') },
    respond: () => done.push('accepted'),
  }
  const loader = new EvictedDatabaseLoader(
    { readPages: () => readLater() },
    sql as never,
    onFailure,
  )
  const databases = new DatabaseAvailability(checkpointer)
  const install = new SnapshotInstaller({
    storage: storage as never,
    sql: sql as never,
    state,
    receiver: { take: () => staged } as never,
    databases,
    checkpointer,
    loader,
    queue: new ApplyQueue(sql as never, storage as never, DEFAULT_NODE_LIMITS),
    repair: { onSnapshotInstalled: () => undefined },
    onEvent: () => undefined,
    onStateRestored: () => done.push('state'),
  })
  const requestPages = (database: number): void =>
    emit({ kind: 'pagesRequested', database, load: database, pageCount: 1 })
  return {
    done,
    failures,
    checkpointer,
    databases,
    install,
    requestPages,
    releasePages: () => releasePages(),
  }
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

test('an installation waits for the running checkpoint, which writes no more pages', async () => {
  const { done, failures, checkpointer, install, releasePages } = setUp()
  const checkpoint = checkpointer.checkpoint()
  await nextTurn()
  expect(done).toEqual(['begin'])
  const metadata = { index: 9, term: 1, confState: CONF }
  const installed = install.install({ metadata } as never, { term: 1, vote: 0, commit: 9 })
  await nextTurn()
  expect(done).toEqual(['begin'])
  releasePages()
  await checkpoint
  await installed
  expect(done).not.toContain('pages')
  expect(done).not.toContain('finish')
  expect(done.indexOf('switch')).toBeLessThan(done.indexOf('state'))
  expect(done.at(-1)).toBe('accepted')
  expect(failures).toEqual([])
})

test('no checkpoint starts during an installation, and reads wait until its pages are loaded', async () => {
  const { done, checkpointer, install } = setUp()
  const metadata = { index: 9, term: 1, confState: CONF }
  const installed = install.install({ metadata } as never, { term: 1, vote: 0, commit: 9 })
  await checkpointer.checkpoint()
  expect(done).not.toContain('begin')
  while (!done.includes('state')) await Promise.resolve()
  install.whenLoaded(() => done.push('read'))
  expect(done).not.toContain('read')
  await installed
  expect(done).toContain('read')
})

test('an installation waits for a repair, and for evicted databases that are being loaded', async () => {
  let endRepair = (): void => undefined
  const { done, failures, databases, install, requestPages, releasePages } = setUp()
  const repaired = databases.repair(
    () => new Promise((resolve) => (endRepair = resolve)),
    () => done.push('interrupts the repair'),
  )
  requestPages(1)
  await nextTurn()
  expect(done).toEqual(['reads'])
  const metadata = { index: 9, term: 1, confState: CONF }
  const installed = install.install({ metadata } as never, { term: 1, vote: 0, commit: 9 })
  await nextTurn()
  endRepair()
  await repaired
  await nextTurn()
  // Requested before the databases are replaced: they are read afterwards, and the SQL worker refuses them.
  requestPages(2)
  await nextTurn()
  expect(done).toEqual(['reads', 'interrupts the repair'])
  releasePages()
  await installed
  expect(done.indexOf('read')).toBeLessThan(done.indexOf('switch'))
  expect(done.lastIndexOf('reads')).toBeGreaterThan(done.indexOf('resetDatabases'))
  expect(done).not.toContain('loadPages')
  expect(failures).toEqual([])
})

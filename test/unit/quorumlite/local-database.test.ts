import { MessageChannel } from 'node:worker_threads'
import { thrownBy } from '@quorumlite/harness/errors'
import { Publications, VersionHistory } from '@quorumlite/sql'
import { type Connection, createEngine } from '@quorumlite/sqlite'
import { systemClock } from '@quorumlite/runtime'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
// Internal to their packages: users call open() or openNode().
import { openSharedMemoryDatabases } from '../../../packages/core/node/src/host/local-databases.ts'
import type { LocalDatabases } from '../../../packages/core/node/src/api/node.ts'
import { connectHostThread } from '../../../packages/core/sql/src/databases/page-addresses.ts'
import { createThreadPort } from '../../../packages/core/runtime/src/thread-port.ts'
import {
  createLocalDatabase,
  type LocalDatabase,
} from '../../../packages/quorumlite/src/local/local-database.ts'
import {
  arrival,
  openInline,
  openThreaded,
  type LocalCopy,
  type Pages,
} from './support/local-copy.ts'

let pages: Pages
let databases: LocalDatabases
let local: LocalDatabase
let close: () => void

function use(copy: LocalCopy): void {
  ;({ pages, databases, close } = copy)
  local = createLocalDatabase({ name: 'main', databases, waitFor: () => Promise.resolve() })
}

afterEach(() => close())

describe.each([
  ['of a node with threads', () => openThreaded()],
  ['of an inline node', openInline],
] as const)('the local copy %s', (_, openPages) => {
  beforeEach(async () => {
    use(await openPages())
  })

  test('returns rows as objects', () => {
    pages.commit("INSERT INTO t VALUES (1, 'one'), (2, x'00ff'), (3, 1.5), (4, NULL)")
    expect(local.query('SELECT * FROM t')).toEqual([
      { id: 1, v: 'one' },
      { id: 2, v: new Uint8Array([0, 255]) },
      { id: 3, v: 1.5 },
      { id: 4, v: null },
    ])
    expect(local.get('SELECT v FROM t WHERE id = ?', [1])).toEqual({ v: 'one' })
    expect(local.get('SELECT v FROM t WHERE id = :id', { id: 3 })).toEqual({ v: 1.5 })
    expect(local.get({ sql: 'SELECT ? AS x', params: [7] })).toEqual({ x: 7 })
    expect(local.get('SELECT v FROM t WHERE id = 9')).toBeUndefined()
    expect(local.query('SELECT 1 AS a, 2 AS a')).toEqual([{ a: 2 }])
    const odd = local.get('SELECT 1 AS "__proto__"') as object
    expect(Object.keys(odd)).toEqual(['__proto__'])
    expect(Object.getPrototypeOf(odd)).toBe(Object.prototype)
  })

  test('explains the plan for the current schema', () => {
    const plan = local.prepare('EXPLAIN QUERY PLAN SELECT id FROM t WHERE v = 1')
    expect(plan.get()?.['detail']).toBe('SCAN t')
    pages.commit('CREATE INDEX by_v ON t (v)')
    expect(plan.get()?.['detail']).toContain('by_v')
  })

  test('throws errors with their SQL', () => {
    expect(() => local.get('SELECT missing')).toThrow(
      expect.objectContaining({ sql: 'SELECT missing' }),
    )
  })

  test('reads the rows and columns that are published when the read begins', () => {
    const all = local.prepare('SELECT * FROM t')
    expect(all.all()).toEqual([])
    pages.fill(2)
    expect(all.get()).toEqual({ id: 1, v: 'value 1' })
    pages.commit('ALTER TABLE t RENAME COLUMN v TO w; ALTER TABLE t ADD COLUMN x DEFAULT 5')
    expect(local.get('SELECT count(*) AS n FROM t')).toEqual({ n: 2 })
    expect(all.get()).toEqual({ id: 1, w: 'value 1', x: 5 })
    expect(all.all()).toEqual([
      { id: 1, w: 'value 1', x: 5 },
      { id: 2, w: 'value 2', x: 5 },
    ])
  })

  test('iterates over one version, and other queries see newer ones', () => {
    pages.fill(1_000)
    const seen: unknown[] = []
    for (const { id } of local.prepare<{ id: number }>('SELECT id FROM t').iterate()) {
      if (id === 1) pages.commit('DELETE FROM t WHERE id > 500')
      if (id === 2) expect(local.get('SELECT count(*) AS n FROM t')).toEqual({ n: 500 })
      seen.push(id)
    }
    expect(seen).toHaveLength(1_000)
  })

  test('releases a version when a loop is left', () => {
    pages.fill(1_000)
    for (const row of local.prepare('SELECT * FROM t').iterate()) {
      expect(row).toEqual({ id: 1, v: 'value 1' })
      break
    }
    pages.commit('DELETE FROM t')
    pages.engine.collectReaders()
    expect(pages.store.info()).toMatchObject({ pinnedVersions: 0, heldPages: 0 })
  })

  test('limits the number of open iterations', () => {
    pages.fill(1_000)
    const all = local.prepare('SELECT * FROM t')
    const open = Array.from({ length: 64 }, () => all.iterate())
    for (const rows of open) rows.next()
    expect(thrownBy(() => all.iterate().next()).code).toBe('TOO_MANY_REQUESTS')
    open[0]?.return?.()
    expect(all.iterate().next().value).toEqual({ id: 1, v: 'value 1' })
  })

  test('reads one version within a snapshot', () => {
    pages.fill(600)
    const counted = local.snapshot(() => {
      pages.commit('DELETE FROM t WHERE id > 1')
      const rows = [...local.prepare('SELECT * FROM t').iterate()]
      return [
        rows.length,
        local.get('SELECT count(*) AS n FROM t'),
        local.query('SELECT id FROM t').length,
      ]
    })
    expect(counted).toEqual([600, { n: 600 }, 600])
    expect(local.get('SELECT count(*) AS n FROM t')).toEqual({ n: 1 })
  })

  test('ends a snapshot also after an error', () => {
    pages.fill(600)
    const wrong = new Error('wrong')
    expect(() =>
      local.snapshot(() => {
        local.prepare('SELECT * FROM t').iterate().next()
        throw wrong
      }),
    ).toThrow(wrong)
    expect(thrownBy(() => local.snapshot(() => local.snapshot(() => 1))).code).toBe(
      'INVALID_ARGUMENT',
    )
    expect(thrownBy(() => local.snapshot(() => Promise.resolve(1))).code).toBe('INVALID_ARGUMENT')
    pages.commit('DELETE FROM t')
    expect(local.query('SELECT * FROM t')).toEqual([])
    pages.engine.collectReaders()
    expect(pages.store.info().pinnedVersions).toBe(0)
  })

  test.each([
    ['DELETE FROM t', 'STATEMENT_REFUSED'],
    ['BEGIN', 'STATEMENT_REFUSED'],
    ['SELECT * FROM missing', 'SQL_ERROR'],
    ['SELECT ?', 'INVALID_PARAMETER'],
    ['SELECT 9007199254740993', 'INTEGER_OUT_OF_RANGE'],
    ['-- nothing', 'SQL_ERROR'],
  ])('refuses %j with %s', (sql, code) => {
    expect(thrownBy(() => local.query(sql)).code).toBe(code)
    expect(thrownBy(() => local.get(sql)).code).toBe(code)
    expect(local.get('SELECT 1 AS x')).toEqual({ x: 1 })
  })

  test('refuses invalid SQL in prepared statements, too', () => {
    expect(thrownBy(() => local.prepare('-- nothing').all()).code).toBe('INVALID_ARGUMENT')
    expect(thrownBy(() => local.prepare('-- nothing').iterate().next()).code).toBe(
      'INVALID_ARGUMENT',
    )
    expect(thrownBy(() => local.prepare('SELECT * FROM missing').get()).code).toBe('SQL_ERROR')
    expect(thrownBy(() => local.prepare('SELECT ?').iterate().next()).code).toBe(
      'INVALID_PARAMETER',
    )
    const other = createLocalDatabase({ name: 'x', databases, waitFor: () => Promise.resolve() })
    expect(thrownBy(() => other.query('SELECT 1')).code).toBe('DATABASE_NOT_FOUND')
  })

  test('reads the new content after the database was replaced', async () => {
    const all = local.prepare('SELECT * FROM t')
    pages.fill(1)
    expect(all.all()).toEqual([{ id: 1, v: 'value 1' }])
    const left = all.iterate()
    left.next()
    left.return?.()
    pages.drop()
    await arrival()
    expect(thrownBy(() => all.all()).code).toBe('UNAVAILABLE')
  })

  test('reads the new content with statements that were prepared before', async () => {
    const all = local.prepare('SELECT * FROM t')
    pages.fill(1)
    for (const row of all.iterate()) expect(row).toEqual({ id: 1, v: 'value 1' })
    pages.replace()
    await arrival()
    expect([...all.iterate()]).toEqual([{ id: 1, v: 'new', w: 'column' }])
    expect(all.get()).toEqual({ id: 1, v: 'new', w: 'column' })
    expect(local.query('SELECT w FROM t')).toEqual([{ w: 'column' }])
  })

  test('does not mix versions when the database is replaced in a snapshot', () => {
    pages.fill(1_000)
    const code = thrownBy(() =>
      local.snapshot(() => {
        pages.replace()
        local.query('SELECT v FROM t WHERE id > 900 ORDER BY v')
      }),
    ).code
    expect(code).toBe('SNAPSHOT_TOO_OLD')
  })
})

describe('the local copy of a node with threads', () => {
  test('sees changes in a loop that never returns to the event loop', async () => {
    use(await openThreaded())
    expect(local.query('SELECT * FROM t')).toEqual([])
    pages.replace()
    // The port posts in a separate task. The posted message can be received without a further task.
    await new Promise((resolve) => setImmediate(resolve))
    expect(local.query('SELECT v FROM t')).toEqual([{ v: 'new' }])
  })

  test.each<[string, () => unknown[]]>([
    ['query', () => local.query('SELECT v FROM t')],
    ['iterate', () => [...local.prepare('SELECT v FROM t').iterate()]],
    ['snapshot', () => local.snapshot(() => local.query('SELECT v FROM t'))],
  ])('%s never reads a dropped database that a checkpoint still pins', async (_, read) => {
    use(await openThreaded())
    expect(read()).toEqual([])
    pages.replace({ isPinned: true })
    pages.listener.onPublished(1)
    expect(read()).toEqual([{ v: 'new' }])
  })

  test('interrupts a query that blocks the thread for too long', async () => {
    use(await openThreaded({ timeLimitMs: 1 }))
    const endless =
      'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n'
    expect(thrownBy(() => local.get(endless)).code).toBe('INTERRUPTED')
  })

  test('is closed with the node, and its reader detached', async () => {
    use(await openThreaded())
    local.query('SELECT * FROM t')
    databases.close()
    expect(thrownBy(() => local.query('SELECT * FROM t')).code).toBe('CLOSED')
    await arrival()
    await arrival()
    expect(pages.engine.attachReader()).toBe(0)
  })

  test('is refused by a node without shared memory', async () => {
    const engine = await createEngine()
    const { port1, port2 } = new MessageChannel()
    connectHostThread(
      createThreadPort(port1, systemClock),
      engine,
      new VersionHistory(),
      new Publications(),
      () => undefined,
    )
    close = () => {
      port1.close()
      engine[Symbol.dispose]()
    }
    await expect(openSharedMemoryDatabases(port2, {})).rejects.toMatchObject({
      code: 'UNAVAILABLE',
    })
  })
})

test('above the budget of connections, the idle ones of other databases are closed', async () => {
  const copy = await openThreaded({ connectionMemoryBytes: 1 })
  onTestFinished(copy.close)
  copy.pages.fill(1_000)
  const connect = vi.spyOn(copy.databases, 'connect')
  const create = (): LocalDatabase =>
    createLocalDatabase({
      name: 'main',
      databases: copy.databases,
      waitFor: () => Promise.resolve(),
    })
  const [first, second] = [create(), create()]
  const openConnections = (): number =>
    connect.mock.results.filter(({ value }) => !(value as Connection).closed).length
  const count = first.prepare('SELECT count(*) AS n FROM t')
  for (let i = 0; i < 2; i++) {
    expect(count.get()).toEqual({ n: 1_000 })
    second.get('SELECT 1')
    expect(openConnections()).toBe(1)
  }
  // A snapshot and an iteration keep their connections.
  first.snapshot(() => {
    copy.pages.commit('DELETE FROM t WHERE id = 1')
    second.get('SELECT 1')
    expect(count.get()).toEqual({ n: 1_000 })
  })
  const ids = []
  for (const row of first.prepare('SELECT id FROM t').iterate())
    ids.push([row, second.get('SELECT 1')])
  expect(ids).toHaveLength(999)
})

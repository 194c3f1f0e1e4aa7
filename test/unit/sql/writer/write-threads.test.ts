import { afterEach, describe, expect, test, vi } from 'vitest'
import type { PageStore } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'
import { StatementRunner } from '../../../../packages/core/sql/src/execution/statement-runner.ts'
import type { SqlCommand } from '../../../../packages/core/sql/src/protocol/messages.ts'
import type { DraftWanted } from '../../../../packages/core/sql/src/protocol/replication-messages.ts'
import type { Executed } from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import { WasmConnection } from '../../../../packages/core/sqlite/src/connection/wasm-connection.ts'
import {
  MAIN,
  openLeader,
  outcomeOf,
  sql,
  steppedResult,
  type TestWorker,
  type TestWorkerOptions,
} from '../support/sql-worker.ts'

const MIB = 1024 * 1024
const series = (count: number): string =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`
const fill = (rows: number, bytes = 100): string =>
  `${series(rows)} INSERT INTO t (v) SELECT printf('%0${bytes}d', i) FROM n`
/** Takes more steps than a write gets in the SQL worker. */
const LONG = fill(2_000)
const SPIN = `${series(2_000)} SELECT count(*) FROM n`
const ENDLESS = `${series(1e15)} INSERT INTO t (v) SELECT count(*) FROM n`
const SHORT = "INSERT INTO t (v) VALUES ('short')"
/** Of each message to or from a write thread, in the tests that act while a write runs. */
const DELAY_MS = 10

let worker: TestWorker
/** Has applied all commits of `run`. */
let follower: PageStore
afterEach(() => worker[Symbol.dispose]())

async function open(limits: Partial<NodeLimits> = {}, options: TestWorkerOptions = {}) {
  worker = await openLeader({ ...options, limits: { shortWriteSteps: 10_000, ...limits } })
  follower = blankStore('follower')
  await run('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
}

function blankStore(name: string): PageStore {
  const store = worker.engine.createStore(name)
  const restore = store.restore()
  restore.put(1, worker.engine.blankPage1())
  restore.finish(1)
  return store
}

function write(texts: string | string[], more: { database?: number; principal?: number } = {}) {
  const batch = { statements: [texts].flat().map((text) => sql(text)), foreignKeysOff: false }
  return worker.request({ kind: 'execute', database: MAIN, stream: 1, batch, ...more })
}

async function settle(requestId: number): Promise<Executed> {
  await worker.clock.runUntil(() => worker.answers(requestId).length > 0, 10_000)
  const executed = worker.answer(requestId, 'executed')
  if (executed.pages.length > 0 && executed.database === MAIN) follower.apply(executed.pages)
  worker.publish(executed)
  return executed
}

const run = async (texts: string | string[]) => outcomeOf(await settle(write(texts)))
const count = async () => (await worker.rows('SELECT count(*) FROM t'))[0]![0]
const moves = (): number => worker.of('writeMoved').length

function check(store: PageStore): unknown {
  using connection = store.connect({ view: 'committed', profile: 'reader' })
  return connection.cached('PRAGMA integrity_check').get()![0]
}

describe('a write that has used up its time in the SQL worker', () => {
  test('runs once in a thread, and becomes an ordinary commit', async () => {
    await open()
    const { results } = await run(LONG)
    expect(moves()).toBe(1)
    expect(results[0]).toMatchObject({ changes: 2_000, lastInsertRowid: 2_000 })
    await run(SHORT)
    expect(await count()).toBe(2_001)
    expect(await worker.verifiedChecksum()).toBe(follower.checksum)
    using pin = follower.pin()
    expect([...pin.page(1)!.subarray(18, 20)], 'it stays in WAL mode').toEqual([2, 2])
    expect(worker.scratch.openFiles).toBe(0)
  })

  test('is based on the commits before it, and those after it wait', async () => {
    await open()
    const [before, long, after] = [
      SHORT,
      ['UPDATE t SET v = 1', SPIN],
      'UPDATE t SET v = v + 1',
    ].map((texts) => write(texts))
    await worker.runPending()
    expect(worker.writeThreads, 'the first commit is not published').toEqual([])
    for (const request of [before, long, after]) await settle(request!)
    expect(await worker.rows('SELECT v FROM t')).toEqual([[2]])
  })

  test('runs in the new epoch if the commits before it are aborted', async () => {
    await open()
    const [, long] = [SHORT, [SPIN, LONG]].map((texts) => write(texts))
    await worker.runPending()
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    expect((await settle(long!)).epoch).toBe(1)
    expect(await count()).toBe(2_000)
  })

  test('leaves nothing if its commit is aborted', async () => {
    await open()
    const request = write(['CREATE TABLE other (v)', LONG])
    await worker.runPending()
    worker.answer(request, 'executed')
    await settle(write('SELECT * FROM other'))
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    expect((await run('SELECT * FROM other')).error?.message).toContain('no such table')
    expect(await worker.verifiedChecksum()).toBe(follower.checksum)
  })

  test('gets 50 ms there', async () => {
    await open({ shortWriteSteps: Infinity })
    const { clock } = worker
    const nowMs = clock.nowMs.bind(clock)
    let readings = 0
    // A statement reads the clock once in a thousand steps.
    clock.nowMs = () => nowMs() + readings++
    await run(fill(500))
    expect(moves()).toBe(0)
    await run(fill(10_000))
    expect(moves()).toBe(1)
  })
})

describe('a write thread has the results of the SQL worker', () => {
  const SCRIPTS: Record<string, string[]> = {
    'temporary objects': [
      'CREATE TEMP TABLE x AS SELECT 1 AS v',
      'CREATE TEMP TRIGGER y AFTER INSERT ON t BEGIN INSERT INTO x VALUES (2); END',
      SHORT,
      'SELECT * FROM x',
    ],
    savepoints: [
      `BEGIN; ${fill(200)}; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; COMMIT`,
      `BEGIN; ${fill(200)}; ROLLBACK`,
      'SELECT count(*) FROM t',
    ],
    settings: [
      'PRAGMA recursive_triggers = ON',
      'PRAGMA recursive_triggers',
      'PRAGMA foreign_keys',
    ],
    'the journal mode': [`PRAGMA journal_mode = WAL; ${SHORT}; SELECT * FROM pragma_journal_mode`],
    'changed columns': ['SELECT * FROM t', 'ALTER TABLE t ADD w', 'SELECT * FROM t'],
    'returned rows': [`${fill(3)} RETURNING *`, 'SELECT changes(), last_insert_rowid()'],
    'full-text search': [
      'CREATE VIRTUAL TABLE f USING fts5(v)',
      "INSERT INTO f VALUES ('a b')",
      "SELECT * FROM f('b')",
    ],
    'a violation': [SHORT, 'INSERT INTO t VALUES (1, 1)'],
    'a refused statement': ["VACUUM INTO 'file'"],
    ATTACH: ["ATTACH '' AS other"],
  }

  test.each(Object.entries(SCRIPTS))('%s', async (_, script) => {
    const seen = []
    for (const shortWriteSteps of [Infinity, 10_000]) {
      await open({ shortWriteSteps })
      const { results, error } = await run([SPIN, ...script])
      seen.push({ results, error: error?.message, rows: await worker.rows('SELECT * FROM t') })
      expect(moves()).toBe(seen.length - 1)
      expect(check(follower)).toBe('ok')
      worker[Symbol.dispose]()
    }
    expect(seen[1]).toEqual(seen[0])
  })

  test('the check of a migration ignores old violations, and finds new ones', async () => {
    await open()
    await run('CREATE TABLE child (parent REFERENCES t)')
    await run(['PRAGMA foreign_keys = OFF', 'INSERT INTO child VALUES (-1)'])
    const migrate = async (text: string) => {
      const batch = { statements: [sql(SPIN), sql(text)], foreignKeysOff: true, migration: true }
      return outcomeOf(await settle(worker.request({ kind: 'execute', database: MAIN, batch })))
    }
    expect((await migrate(SHORT)).error).toBeUndefined()
    expect((await migrate('INSERT INTO child VALUES (-2)')).error?.message).toMatch(/foreign key/i)
    expect(moves()).toBe(2)
  })

  test('the size limit of the database holds', async () => {
    await open()
    worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 20 })
    expect((await run(LONG)).error?.code).toBe('DATABASE_FULL')
    expect(moves()).toBe(1)
  })
})

describe('a long write ends', () => {
  const ENDS: Record<string, [code: string, (request: number) => SqlCommand]> = {
    'when it is cancelled': ['ABORTED', (requestId) => ({ kind: 'cancel', requestId })],
    'when its caller asks for the outcome': [
      'NOT_EXECUTED',
      (blocked) => ({ kind: 'withdrawBlocked', blocked }),
    ],
    'when its token is revoked': ['UNAVAILABLE', () => ({ kind: 'withdrawStream', stream: 1 })],
    'when the writer begins a new epoch': [
      'UNAVAILABLE',
      () => ({ kind: 'abortSpeculation', database: MAIN, epoch: 1 }),
    ],
    'with the leadership': ['NOT_LEADER', () => ({ kind: 'setLeadership', term: 0, epochs: [] })],
    'with its database': ['DATABASE_NOT_FOUND', () => ({ kind: 'dropDatabase', database: MAIN })],
  }

  // Before the thread has it, when it has run, and between two of its parts.
  describe.each([0, 1.5, 4.5])('after %d messages', (messages) => {
    test.each(Object.entries(ENDS))('%s', async (_, [code, end]) => {
      await open({ fragmentBytesMax: 64 * 1024 }, { threadDelayMs: () => DELAY_MS })
      const request = write(LONG)
      await worker.clock.advance(messages * DELAY_MS)
      worker.post(end(request))
      await worker.runPending()
      expect(worker.refusal(request).code).toBe(code)
      await worker.clock.advance(10 * DELAY_MS)
      expect(worker.scratch.openFiles).toBe(0)
      if (code === 'DATABASE_NOT_FOUND') return
      if (code === 'NOT_LEADER') worker.lead(2)
      await run([SPIN, SHORT])
      expect(await count()).toBe(1)
      expect(worker.writeThreads).toHaveLength(1)
    })
  })

  test('with its thread, and the next one gets another', async () => {
    await open({}, { threadDelayMs: () => DELAY_MS })
    const request = write(LONG)
    await worker.runPending()
    worker.writeThreads[0]!.terminate()
    await worker.clock.advance(DELAY_MS)
    expect(worker.refusal(request).code).toBe('ENGINE_FAILED')
    expect((await run(LONG)).error).toBeUndefined()
  })

  test('at the limit of tokens, which other clients do not have', async () => {
    await open({ longWriteTimeLimitMs: 1 }, { realTime: true })
    const { error } = outcomeOf(await settle(write(ENDLESS, { principal: 7 })))
    expect(error).toMatchObject({
      code: 'INTERRUPTED',
      message: expect.stringMatching(/limit longWriteTimeLimitMs/),
    })
    expect((await run(`${series(300_000)} SELECT count(*) FROM n`)).error).toBeUndefined()
  })
})

describe('long transactions', () => {
  function begin(transaction: number, more: object = {}): number {
    const command = { kind: 'begin', database: transaction, transaction, readOnly: false } as const
    return worker.request({ ...command, long: true, ...more })
  }
  const step = (text: string): number =>
    worker.request({ kind: 'step', transaction: MAIN, statement: sql(text) })
  const begun = (): number[] => worker.of('begun').map(({ transaction }) => transaction)

  test('see their own writes, and others see them after the commit', async () => {
    await open()
    begin(MAIN)
    await worker.runPending()
    const [, failed, read] = [LONG, 'INSERT INTO t VALUES (1, 1)', 'SELECT max(id) FROM t'].map(
      step,
    )
    expect(await count()).toBe(0)
    expect(worker.refusal(failed!).code).toBe('CONSTRAINT_PRIMARYKEY')
    expect(steppedResult(worker.answer(read!, 'stepped').result).rows).toEqual([[2_000]])
    await settle(worker.request({ kind: 'commit', transaction: MAIN }))
    expect(await count()).toBe(2_000)
  })

  test('commit nothing that was sent behind a statement that has ended them', async () => {
    await open()
    begin(MAIN)
    await worker.runPending()
    for (const text of [SHORT, 'INSERT OR ROLLBACK INTO t VALUES (1, 1)', SHORT]) step(text)
    const commit = worker.request({ kind: 'commit', transaction: MAIN })
    await worker.runPending()
    expect(worker.refusal(commit).code).toBe('TRANSACTION_LOST')
    await run(SHORT)
    expect(await count()).toBe(1)
  })

  test('wait for a thread, of which a token gets one, and tokens not the last', async () => {
    await open({ writeThreads: 3 })
    for (let database = 2; database <= 7; database++) worker.createDatabase(database)
    for (const [i, principal] of [7, 7, 8, 9, 0, 0].entries()) begin(i + 1, { principal })
    begin(7, { long: false })
    await worker.runPending()
    expect(new Set(begun())).toEqual(new Set([1, 3, 5, 7]))
    worker.request({ kind: 'rollback', transaction: 1 })
    worker.request({ kind: 'rollback', transaction: 5 })
    await worker.runPending()
    expect(begun().slice(4)).toEqual([2, 6])
    expect(worker.writeThreads).toHaveLength(3)
  })
})

describe('scratch files', () => {
  test('take the sort of an index, and the copy of VACUUM, with the least memory', async () => {
    await open({ readerMemoryBytesMax: 64 * MIB, shortWriteSteps: Infinity })
    await worker.run(fill(60_000, 900))
    expect((await worker.run('VACUUM')).error).toBeUndefined()
    const rowsBytes = 60_000 * 900
    worker.scratch.peakBytes = 0
    expect((await worker.run('CREATE INDEX by_v ON t (v)')).error).toBeUndefined()
    expect(worker.scratch.peakBytes, 'the sort and the pages').toBeGreaterThan(1.7 * rowsBytes)
    expect(moves(), 'maintenance of a large database starts in a thread').toBe(2)
  })

  test('take temporary tables beyond the limit of the SQL worker', async () => {
    await open({ temporaryBytesMax: 64 * 1024, shortWriteSteps: Infinity })
    const temporary = `CREATE TEMP TABLE x AS ${series(100)} SELECT zeroblob(4000) FROM n`
    expect((await run([temporary, 'SELECT count(*) FROM x'])).results[1]!.rows).toEqual([[100]])
  })

  test('leave the reserve of the disk free', async () => {
    await open({ diskReserveBytes: 100 * MIB })
    worker.scratch.freeBytes = () => 110 * MIB - worker.scratch.usedBytes
    const { error } = await run(fill(5_000, 1_000))
    expect(error).toMatchObject({
      code: 'DISK_LOW',
      message: expect.stringMatching(/limit diskReserveBytes/),
    })
    expect(worker.scratch.peakBytes).toBeLessThan(10 * MIB)
    expect((await run(LONG)).error).toBeUndefined()
  })

  test('of a client with a token leave as much above the reserve as they take', async () => {
    await open({ diskReserveBytes: 100 * MIB })
    worker.scratch.freeBytes = () => 128 * MIB - worker.scratch.usedBytes
    const large = fill(4_000, 4_000)
    const { error } = outcomeOf(await settle(write(large, { principal: 7 })))
    expect(error).toMatchObject({ code: 'DISK_LOW', message: expect.stringContaining('half') })
    expect(worker.scratch.peakBytes).toBeLessThan(12 * MIB)
    expect((await run(large)).error).toBeUndefined()
  })

  const ENDLESS_ROWS = `${series(1e15)} SELECT i, zeroblob(4000) AS v FROM n`
  test.each([
    ['a temporary table', `CREATE TEMP TABLE x AS ${ENDLESS_ROWS}; SELECT 1`],
    ['a sort', `SELECT * FROM (${ENDLESS_ROWS}) ORDER BY -i`],
    ['DISTINCT', `SELECT count(DISTINCT i || hex(v)) FROM (${ENDLESS_ROWS})`],
    ['a subquery', `WITH x AS MATERIALIZED (${ENDLESS_ROWS}) SELECT count(v) FROM x`],
    [
      'the journals of savepoints',
      `${fill(200, 4_000)}; BEGIN; ${'SAVEPOINT s; UPDATE t SET v = randomblob(4000);'.repeat(30)} COMMIT`,
    ],
  ])('of %s end at a multiple of the size limit', async (_what, text) => {
    await open({ scratchBaseBytes: MIB })
    worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 256 })
    const { error } = await run([SPIN, text])
    expect(error).toMatchObject({
      code: 'DATABASE_FULL',
      message: expect.stringMatching(/would exceed 9.0 MiB.*scratchBaseBytes/),
    })
    expect(worker.scratch.peakBytes).toBe(9 * MIB)
    expect(worker.scratch.openFiles).toBe(0)
    expect((await run(LONG)).error).toBeUndefined()
  })

  test('suffice for the maintenance of a database that is near its limit, or above it', async () => {
    // With 18 MiB, sorts and temporary tables do not fit into the caches of SQLite.
    await open({ scratchBaseBytes: 0, shortWriteSteps: Infinity })
    await worker.run(fill(18_000, 900))
    const expectToWork = async (pagesMax: number, ...texts: string[]): Promise<void> => {
      worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax })
      worker.scratch.peakBytes = 0
      // ANALYZE makes it start in a thread.
      const script = texts[0] === 'VACUUM' ? texts : ['ANALYZE t', ...texts]
      expect((await worker.run(script.join(';'))).error, texts[0]).toBeUndefined()
      expect(worker.scratch.peakBytes, texts[0]).toBeGreaterThan(16 * MIB)
    }
    const pagesMax = 4_700
    await expectToWork(1, 'VACUUM')
    await expectToWork(pagesMax, 'SELECT count(*) FROM (SELECT v FROM t ORDER BY v DESC LIMIT -1)')
    await expectToWork(
      pagesMax,
      'BEGIN; CREATE TEMP TABLE x AS SELECT * FROM t ORDER BY v DESC; DROP TABLE t; CREATE TABLE t (id INTEGER PRIMARY KEY, v NOT NULL);' +
        'INSERT INTO t SELECT * FROM x ORDER BY id; DROP TABLE x; COMMIT',
    )
    await expectToWork(2 * pagesMax, 'CREATE INDEX by_v ON t (v)')
  })

  test('change nothing if any one of their operations fails', async () => {
    await open()
    await run(fill(100))
    const before = follower.checksum
    for (let failing = 1; ; failing++) {
      let operations = 0
      worker.scratch.onOperation = () => {
        if (++operations === failing) throw Object.assign(new Error('EIO'), { code: 'EIO' })
      }
      const { error } = await run([SPIN, 'BEGIN; DELETE FROM t; ROLLBACK', 'UPDATE t SET v = 1'])
      if (operations < failing) break
      expect(error, `operation ${failing}`).toMatchObject({ code: 'DISK_LOW', retryable: false })
      expect(await worker.verifiedChecksum()).toBe(before)
      expect(worker.scratch.openFiles).toBe(0)
    }
    expect(await worker.rows('SELECT DISTINCT v FROM t')).toEqual([[1]])
  })
})

describe('an outcome above the size of a commit', () => {
  const LIMITS = { transactionPagesMax: 40, fragmentBytesMax: 64 * 1024 }

  const DRAFT = 9

  /** Starts a write, and begins the draft that it asks for. */
  async function begin(text: string, database = MAIN, source = follower): Promise<number> {
    const request = write(text, { database })
    await worker.runPending()
    const [{ isBlank }] = worker.of('draftWanted') as [DraftWanted]
    const copy = { database: DRAFT, name: 'draft', source: database, checksum: source.checksum }
    if (isBlank) worker.createDatabase(DRAFT)
    else worker.post({ kind: 'copyDatabase', ...copy })
    return request
  }

  const askForPart = (database = MAIN): number =>
    worker.request({ kind: 'encodeDraftPart', database, number: 1, draft: DRAFT })

  async function nextPart(): Promise<Uint8Array | undefined> {
    const request = askForPart()
    await worker.runPending()
    return worker.answer(request, 'draftPart').pages
  }

  async function receive(draft: PageStore): Promise<PageStore> {
    for (let part; (part = await nextPart());) draft.apply(part)
    expect(check(draft)).toBe('ok')
    return draft
  }

  const valueIn = (store: PageStore, text: string): unknown =>
    store.connect({ view: 'committed', profile: 'reader' }).cached(text).get()![0]

  test('includes one above a quarter of the page memory', async () => {
    await open({ pageMemoryBytes: 8 << 20, shortWriteSteps: Infinity })
    expect((await worker.run(fill(400, 4_000))).error).toBeUndefined()
    expect(moves()).toBe(0)
    write(fill(520, 4_000))
    await worker.runPending()
    expect(worker.of('draftWanted')).toHaveLength(1)
  })

  test('is handed out as commits of a draft, and holds the write lock until that ends', async () => {
    await open(LIMITS)
    for (let i = 0; i < 3; i++) await run(fill(500))
    const request = await begin(LONG)
    const later = write(SHORT)
    const draft = await receive(follower.clone('draft'))
    expect(valueIn(draft, 'SELECT count(*) FROM t')).toBe(3_500)
    expect(worker.answer(request, 'executed').draft).toEqual({
      id: DRAFT,
      checksum: draft.checksum,
    })
    worker.writeThreads[0]!.terminate()
    await worker.clock.advance(1)
    expect(worker.answers(later)).toEqual([])
    worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    await settle(later)
    expect(await count()).toBe(1_501)
  })

  test('of VACUUM replaces the database, and raises its schema cookie', async () => {
    await open({ ...LIMITS, shortWriteSteps: Infinity })
    for (let i = 0; i < 8; i++) await run(fill(500))
    await run('DELETE FROM t WHERE id <= 500')
    await begin('VACUUM')
    const draft = await receive(blankStore('draft'))
    expect(draft.pageCount).toBeLessThan(follower.pageCount)
    expect(valueIn(draft, 'SELECT count(*) FROM t')).toBe(3_500)
    expect(valueIn(draft, 'PRAGMA schema_version')).toBe(2)
  })

  test('is not handed out if a page that it changes is corrupt', async () => {
    await open(LIMITS)
    await run(fill(10))
    const stores: PageStore[] = []
    const { engine } = worker
    const createStore = engine.createStore.bind(engine)
    engine.createStore = (name) => stores[stores.push(createStore(name)) - 1]!
    worker.createDatabase(2)
    await settle(write(['CREATE TABLE t (v)', SHORT], { database: 2 }))
    await worker.runPending()
    using pin = stores[0]!.pin()
    pin.page(2)![2_000]! ^= 1
    await begin(LONG, 2, stores[0])
    askForPart(2)
    await worker.clock.advance(0)
    expect(worker.corruption?.code).toBe('DIVERGED')
    expect(worker.of('draftPart')).toEqual([])
  })
})

test('VACUUM in a thread removes the free pages with an ordinary commit', async () => {
  await open({ shortWriteSteps: Infinity, transactionPagesMax: 3_000 })
  await worker.run(fill(2_200, 4_000))
  await worker.run('DELETE FROM t WHERE id > 10')
  const { error } = await worker.run('VACUUM')
  expect([error, moves()]).toEqual([undefined, 1])
  expect(await worker.rows('PRAGMA page_count')).toEqual([[12]])
  expect(await worker.rows('PRAGMA integrity_check')).toEqual([['ok']])
})

test('a write is refused if SQLite has left its transaction after a statement', async () => {
  await open()
  // No SQL is known to do this, since the authorizer refuses COMMIT and ROLLBACK.
  const autocommit = vi.spyOn(WasmConnection.prototype, 'autocommit', 'get')
  const runStatement = vi.spyOn(StatementRunner.prototype, 'run')
  runStatement.mockImplementationOnce(function (this: StatementRunner, ...values) {
    const result = this.run(...values)
    autocommit.mockReturnValueOnce(true)
    return result
  })
  const { error } = await run([SHORT, SHORT])
  vi.restoreAllMocks()
  expect(error?.message).toContain('the statement ended its enclosing transaction')
  expect(await count()).toBe(0)
})

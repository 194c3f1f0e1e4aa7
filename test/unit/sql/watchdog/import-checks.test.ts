import { fileOf, MANY_VIEWS, SLOW_CHECK } from '@quorumlite/harness/hostile/slow-files'
import { expect, test } from 'vitest'
import { MAIN, openLeader, outcomeOf, type TestWorkerOptions } from '../support/sql-worker.ts'

const PATIENT = { importCompileMs: 60_000 }

async function refusalOf(
  script: string,
  limits: TestWorkerOptions['limits'] = PATIENT,
): Promise<string | undefined> {
  using worker = await openLeader({ limits, realTime: true })
  const requestId = await worker.importFile(await fileOf(script), 7)
  await worker.clock.advance(20)
  const { error } = outcomeOf(worker.answer(requestId, 'executed'))
  if (error) expect(error.code).toBe('UNSUPPORTED_DATABASE_FILE')
  return error?.message
}

test.each([
  ['CREATE VIEW old AS SELECT "text", mine() FROM t', /view "old" .*mine/],
  ['CREATE TRIGGER old AFTER UPDATE OF v ON t BEGIN SELECT mine(); END', /trigger "old".*mine/],
  ['CREATE TRIGGER old AFTER DELETE ON t BEGIN SELECT mine(); END', /trigger "old".*mine/],
  [
    "INSERT INTO sqlite_schema VALUES ('table', 'x', 'x', 0, 'CREATE VIRTUAL TABLE x USING vec0(v)')",
    /table "x" .*vec0/,
  ],
])('refuses by name: %s', async (script, message) => {
  expect(await refusalOf(script)).toMatch(message)
})

test.each([
  "CREATE VIRTUAL TABLE f USING fts4(v); INSERT INTO f VALUES ('word')",
  'CREATE VIEW old AS SELECT "text" FROM t',
  'CREATE VIEW dangling AS SELECT * FROM dropped',
])('accepts: %s', async (script) => {
  expect(await refusalOf(script)).toBeUndefined()
})

test('refuses a slow CHECK of a client with a token', async () => {
  expect(await refusalOf(SLOW_CHECK, { longWriteTimeLimitMs: 100 })).toMatch(
    'validation took longer than 100 ms',
  )
})

test('refuses a schema that takes too long to read', async () => {
  expect(await refusalOf(MANY_VIEWS, { importCompileMs: 20 })).toMatch(
    'reading its schema took longer',
  )
})

test('writes do not wait for a check, and a check does not outlive its term', async () => {
  using worker = await openLeader({ limits: PATIENT, threadDelayMs: () => 5 })
  const requestId = await worker.importFile(await fileOf(''))
  await worker.result('CREATE TABLE meanwhile (v)')
  expect(worker.answers(requestId)).toEqual([])
  worker.lead(0)
  worker.lead(2)
  await worker.clock.advance(20)
  expect(worker.refusal(requestId).code).toBe('NOT_LEADER')
})

test.each([
  ['NOT_EXECUTED', (blocked: number) => ({ kind: 'withdrawBlocked', blocked }) as const],
  ['ABORTED', (requestId: number) => ({ kind: 'cancel', requestId }) as const],
  ['DATABASE_NOT_FOUND', () => ({ kind: 'dropDatabase', database: MAIN }) as const],
])('a check ends with %s, and imports nothing', async (code, toCommand) => {
  using worker = await openLeader({ limits: PATIENT, threadDelayMs: () => 5 })
  const requestId = await worker.importFile(await fileOf(''))
  worker.post(toCommand(requestId))
  await worker.clock.advance(100)
  expect(worker.refusal(requestId).code).toBe(code)
})

test('a check leaves its thread to the holder of the write lock', async () => {
  using worker = await openLeader({
    limits: { ...PATIENT, writeThreads: 1 },
    threadDelayMs: () => 5,
  })
  const requestId = await worker.importFile(await fileOf(''))
  const begin = worker.request({
    kind: 'begin',
    transaction: 1,
    database: MAIN,
    readOnly: false,
    long: true,
  })
  await worker.clock.advance(100)
  worker.answer(begin, 'begun')
  worker.request({ kind: 'rollback', transaction: 1 })
  await worker.clock.advance(100)
  expect(outcomeOf(worker.answer(requestId, 'executed')).error).toBeUndefined()
})

test('a file whose check ends with its thread is not imported', async () => {
  using worker = await openLeader({ limits: PATIENT, threadDelayMs: () => 5 })
  const requestId = await worker.importFile(await fileOf('CREATE TABLE imported (v)'))
  await worker.runPending()
  worker.writeThreads[0]!.terminate()
  await worker.clock.advance(100)
  expect(outcomeOf(worker.answer(requestId, 'executed')).error).toMatchObject({
    code: 'ENGINE_FAILED',
    message: expect.stringContaining('the thread validating the file exited'),
  })
  expect(await worker.rows('SELECT name FROM sqlite_schema')).toEqual([])
})

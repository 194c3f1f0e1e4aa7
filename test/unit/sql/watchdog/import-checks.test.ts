import { expect, test } from 'vitest'
import { MANY_VIEWS, SLOW_CHECK, fileOf } from '../../../../bench/src/hostile/slow-files.ts'
import { openLeaderWithReaders } from '../support/reader-services.ts'
import { MAIN, outcomeOf, type TestWorkerOptions } from '../support/sql-worker.ts'

const PATIENT = { importCompileMs: 60_000 }

async function refusalOf(
  script: string,
  limits: TestWorkerOptions['limits'] = PATIENT,
): Promise<string | undefined> {
  using worker = (await openLeaderWithReaders({ limits })).worker
  const requestId = worker.request({ kind: 'import', database: MAIN, file: await fileOf(script) })
  await worker.clock.advance(20)
  const { error } = outcomeOf(worker.answer(requestId, 'executed'))
  if (error) expect(error.code).toBe('UNSUPPORTED_DATABASE_FILE')
  return error?.message
}

test.each([
  ['CREATE VIEW old AS SELECT "text" FROM t', /view "old" .*"text"/],
  ['CREATE TRIGGER old AFTER UPDATE OF v ON t BEGIN SELECT "text"; END', /trigger "old".*"text"/],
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
  'CREATE VIEW dangling AS SELECT * FROM dropped',
])('accepts: %s', async (script) => {
  expect(await refusalOf(script)).toBeUndefined()
})

test('refuses a slow CHECK', async () => {
  expect(await refusalOf(SLOW_CHECK, { importCheckMs: 100 })).toMatch(
    'checking it takes longer than 100 ms',
  )
})

test('refuses a schema that takes too long to read', async () => {
  expect(await refusalOf(MANY_VIEWS, { importCompileMs: 20 })).toMatch(
    'reading its schema takes longer',
  )
})

test('writes do not wait for a check, and a check does not outlive its term', async () => {
  using worker = (await openLeaderWithReaders({ limits: PATIENT })).worker
  const requestId = worker.request({ kind: 'import', database: MAIN, file: await fileOf('') })
  await worker.result('CREATE TABLE meanwhile (v)')
  expect(worker.answers(requestId)).toEqual([])
  worker.lead(0)
  worker.lead(2)
  await worker.clock.advance(20)
  expect(worker.refusal(requestId).code).toBe('NOT_LEADER')
})

import { type Failure, QuorumliteError, decodeEntryPayload, errorToFailure } from '@quorumlite/wire'
import { beforeEach, expect, test } from 'vitest'
import {
  applied,
  applyAll,
  beginLeading,
  checkpointer,
  clearSent,
  clock,
  diskSpace,
  executed,
  follower,
  foreign,
  key,
  kinds,
  log,
  pageRecords,
  proposals,
  publish,
  report,
  requests,
  sent,
  setRole,
  state,
  submit,
  writes,
  type Answers,
} from '../support/leading-writer.ts'

let first: number
/** Requests for parts that the SQL worker has answered. */
let parts: number
/** Why the SQL worker has ended the write. */
let ending: Failure | undefined

beforeEach(() => {
  beginLeading()
  clearSent()
  first = log.length
  parts = 0
  ending = undefined
})

/** A write whose outcome has ten parts of five pages. */
function write(): Answers {
  const answers = submit(1)
  report({ kind: 'draftWanted', database: 1, term: 1, epoch: 0, number: 1, isBlank: false })
  return answers
}

function end(failure: Failure): void {
  if (!ending) requests[0]!.answer({ kind: 'refused', failure })
  ending ??= failure
}

const failureOf = (code: QuorumliteError['code']): Failure =>
  errorToFailure(new QuorumliteError(code, 'the write has ended'))

/** Does what the SQL worker does for the write. */
function answer(): void {
  for (const { kind, failure } of sent) {
    if (kind === 'endDraft') end(failure as Failure)
    if (kind === 'withdrawBlocked') end(failureOf('NOT_EXECUTED'))
  }
  if (requests.some(({ command }) => command.kind === 'cancel')) end(failureOf('CANCELLED'))
  const request = requests.filter(({ command }) => command.kind === 'encodeDraftPart')[parts]
  if (!request) return
  parts++
  if (ending) return request.answer({ kind: 'refused', failure: ending })
  if (parts > 10) {
    request.answer({ kind: 'draftPart', isComplete: true })
    const { draft: id } = request.command as never
    return executed(0, { pages: new Uint8Array(0), draft: { id, checksum: '0a'.repeat(8) } })
  }
  const pages = pageRecords().fill(5, 8, 9).fill(parts, 24, 32)
  const progress = { request: writes.progressOf(key(1)), pagesTotal: 50 }
  request.answer({ kind: 'draftPart', pages, ...(parts === 1 && { progress }) })
}

/** Lets the leader and the SQL worker do what they can, with these steps in between. */
async function run(...steps: (() => void)[]): Promise<void> {
  for (let turn = 0; turn < 40; turn++) {
    answer()
    proposals.flush()
    for (const step of steps) step()
    writes.tick()
    await clock.advance(1)
  }
}

/** Applies the log up to this number of entries of the write. */
const through = (entries: number) => (): void => {
  if (log.length <= first + entries) applyAll()
  publish()
}

const entries = (): string[] =>
  log.slice(first).map(({ data }) => decodeEntryPayload(data).body.kind)

test('a large outcome is applied as on a follower, and answered by its adoption', async () => {
  const answers = write()
  await run(applyAll, publish)
  expect(entries()).toEqual(['beginDraft', ...Array(10).fill('commit'), 'adoptDraft'])
  const last = ['abortSpeculation', 'adoptDraft', 'dropDatabase']
  expect(kinds()).toEqual(['copyDatabase', ...Array(10).fill('applyCommit'), ...last])
  expect(answers.list).toEqual(['ok'])
  expect(state.databases.stored()).toMatchObject([{ sequence: 1, checksum: '0a'.repeat(8) }])
  const next = submit(2)
  executed(requests.length - 1, { epoch: 1 })
  await run(applyAll)
  expect([next.list, state.databases.get(1)!.sequence]).toEqual([['ok'], 2])
})

test('parts are in flight until they are published, and show as progress when they are applied', async () => {
  write()
  await run(through(1))
  expect(entries()).toEqual(['beginDraft', 'commit', 'commit'])
  expect(writes.draftOf(key(1))).toMatchObject({ pagesDone: 0, pagesTotal: 50 })
  await run(applyAll)
  expect(entries()).toHaveLength(3)
  expect(writes.draftOf(key(1))).toMatchObject({ pagesDone: 10 })
  publish()
  await run()
  expect(entries()).toHaveLength(5)
})

test('while a checkpoint is due, a draft dirties a tenth of the page memory for each one', async () => {
  const answers = write()
  const partsAfter = async (level: string, checkpoints: number): Promise<number> => {
    report({ kind: 'dirtyPages', level })
    checkpointer.metrics.checkpoints += checkpoints
    await run(applyAll, publish)
    return entries().length - 1
  }
  expect(await partsAfter('due', 0)).toBe(2)
  expect(await partsAfter('due', 1)).toBe(4)
  expect(await partsAfter('full', 1)).toBe(4)
  await partsAfter('low', 0)
  expect(answers.list).toEqual(['ok'])
})

test('the leader keeps pace with a member for as long as that makes progress', async () => {
  Object.assign(follower, { isConnected: true, match: first })
  const answers = write()
  await run(applyAll, publish)
  const waitsAt = log.length
  expect(waitsAt - follower.match).toBeLessThanOrEqual(6)
  for (let i = 0; i < 3; i++) {
    await clock.advance(4_000)
    follower.match++
    await run(applyAll, publish)
    expect(log.length - follower.match).toBeLessThanOrEqual(6)
  }
  expect(log.length).toBeGreaterThan(waitsAt)
  await clock.advance(20_000)
  await run(applyAll, publish)
  expect(answers.list).toEqual(['ok'])
})

test.each<[string, () => unknown]>([
  ['CANCELLED', () => writes.cancel(key(1))],
  ['NOT_EXECUTED', () => submit(1, { kind: 'outcome' })],
  ['DISK_LOW', () => Object.assign(diskSpace, { freeBytes: 1, reserveBytes: 2 })],
])('a draft that ends with %s changes nothing, and its request never runs', async (code, stop) => {
  const answers = write()
  await run(through(4))
  stop()
  await run(applyAll, publish)
  expect(answers.list).toEqual([code])
  expect(
    entries()
      .filter((it) => it !== 'commit')
      .sort(),
  ).toEqual(['beginDraft', 'dropDraft', 'notExecuted'])
  expect(kinds().at(-1)).toBe('dropDatabase')
  expect(state.databases.stored()).toMatchObject([{ sequence: 0 }])
  expect(submit(1).list).toEqual(['notExecuted'])
  const next = submit(2)
  executed(requests.length - 1)
  await run(applyAll)
  expect(next.list).toEqual(['ok'])
})

test('a draft that is cancelled while its first entry is in flight is dropped', async () => {
  write()
  await run()
  writes.cancel(key(1))
  await run(applyAll)
  expect(entries()).toEqual(['beginDraft', 'notExecuted', 'dropDraft'])
})

test('a part that the SQL worker refuses fails the write, which its driver may send again', async () => {
  const answers = write()
  await run(through(4))
  end(failureOf('UNAVAILABLE'))
  await run(applyAll, publish)
  expect([answers.list, entries().at(-1)]).toEqual([['UNAVAILABLE'], 'dropDraft'])
})

test('no part is proposed if the disk has no room for it', async () => {
  Object.assign(diskSpace, { freeBytes: 60 * 4096, reserveBytes: 11 * 4096 })
  const answers = write()
  await run(applyAll)
  expect([answers.list, entries()]).toEqual([
    ['DISK_LOW'],
    ['beginDraft', 'dropDraft', 'notExecuted'],
  ])
})

test('a drop of the target fails the write', async () => {
  const answers = write()
  await run(through(4))
  foreign({ kind: 'dropDatabase', value: { name: 'main', request: key(2), ifExists: false } })
  end(failureOf('DATABASE_NOT_FOUND'))
  await run(applyAll, publish)
  expect([answers.list, state.databases.stored()]).toEqual([['DATABASE_NOT_FOUND'], []])
})

test('a leader that loses its term proposes nothing more for a draft', async () => {
  const answers = write()
  await run(through(4))
  expect(applied).toBeLessThan(log.length)
  const before = entries()
  setRole('follower')
  writes.endTerm()
  await run()
  setRole('leader')
  await run(applyAll, publish)
  expect([answers.list, entries()]).toEqual([['NOT_LEADER'], before])
})

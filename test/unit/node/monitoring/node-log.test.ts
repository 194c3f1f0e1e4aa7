import { Console } from 'node:console'
import { PassThrough } from 'node:stream'
import { NodeLog, type NodeEvent } from '@quorumlite/node'
import { createVirtualClock } from '@quorumlite/testing'
import { pino } from 'pino'
import { expect, test } from 'vitest'

const INFO = { nodeId: 2, peerId: '', addresses: [], clusterId: 'ab', members: [] }
const elected = (term: number): NodeEvent => ({
  kind: 'leaderChanged',
  message: `term ${term}`,
  leaderId: 1,
  term,
})

function withPino() {
  const clock = createVirtualClock()
  const lines: Record<string, unknown>[] = []
  const logger = pino(
    { base: null, timestamp: false },
    { write: (line) => void lines.push(JSON.parse(line)) },
  )
  return { clock, lines, log: new NodeLog(clock, logger) }
}

test('pino gets the message, the level and the facts', () => {
  const { log, lines } = withPino()
  log.onStarted(INFO)
  log.onEvent(elected(7))
  expect(lines[1]).toEqual({
    level: 30,
    node: 2,
    event: 'leaderChanged',
    leaderId: 1,
    term: 7,
    msg: 'term 7',
  })
})

test('console gets one line, without control characters', () => {
  const output = new PassThrough({ encoding: 'utf8' })
  const log = new NodeLog(createVirtualClock(), new Console(new PassThrough(), output))
  log.onStarted(INFO)
  log.onEvent({ kind: 'addressProblem', message: '%s a\nforged\x1b[2J' })
  expect(output.read()).toBe('quorumlite[2] warn: %s a forged [2J\n')
})

test('of a frequent event, the first ten and the last are written', async () => {
  const { log, lines, clock } = withPino()
  for (let term = 1; term <= 100; term++) log.onEvent(elected(term))
  log.onEvent({ kind: 'diskLow', message: '' })
  expect(lines).toHaveLength(11)
  await clock.advance(10_000)
  expect(lines.splice(0).slice(11)).toMatchObject([{ term: 100, suppressed: 89 }])
  for (let term = 1; term <= 12; term++) log.onEvent(elected(term))
  log.onStopped()
  expect(lines.slice(10)).toMatchObject([{ term: 12, suppressed: 1 }, { event: 'stopped' }])
})

test('all audit events are written', () => {
  const { log, lines } = withPino()
  for (let i = 0; i < 100; i++) log.onEvent({ kind: 'audit', message: 'the same' } as never)
  expect(lines).toHaveLength(100)
})

test('a logger that throws or rejects is still called', () => {
  let calls = 0
  const fail = (): never => {
    throw new Error(`call ${++calls}`)
  }
  const log = new NodeLog(createVirtualClock(), {
    debug: fail,
    info: fail,
    warn: async () => fail(),
    error: fail,
  })
  log.onStarted(INFO)
  log.onWaiting('')
  log.onFailed(new Error())
  expect(calls).toBe(3)
})

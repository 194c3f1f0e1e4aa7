// Messages between the threads of a node arrive unchanged and in order, packed or not.

import { isDeepStrictEqual } from 'node:util'
import { MessageChannel } from 'node:worker_threads'
import { nextTurn, systemClock } from '@quorumlite/runtime'
import { afterEach, describe, expect, test } from 'vitest'
import type { Port } from '../../../packages/core/runtime/src/port.ts'
import {
  SQL_COMMAND_PACKING,
  SQL_REPORT_PACKING,
} from '../../../packages/core/sql/src/protocol/message-codec.ts'
import type { SqlCommand, SqlReport } from '../../../packages/core/sql/src/protocol/messages.ts'
import {
  createThreadPort,
  type PortCodecs,
} from '../../../packages/core/runtime/src/thread-port.ts'
import { SeededRandom } from '../../sim/random.ts'
import { SEED } from '../../support/seed.ts'

const ports: Port<never, never>[] = []
afterEach(() => ports.splice(0).forEach((port) => port.close()))

function open(): [Port<SqlCommand, SqlReport>, Port<SqlReport, SqlCommand>] {
  const { port1, port2 } = new MessageChannel()
  const commands = { out: SQL_COMMAND_PACKING, in: SQL_REPORT_PACKING }
  const reports = { out: SQL_REPORT_PACKING, in: SQL_COMMAND_PACKING }
  const ends = [
    createThreadPort<SqlCommand, SqlReport>(port1, systemClock, commands),
    createThreadPort<SqlReport, SqlCommand>(port2, systemClock, reports),
  ] as const
  ports.push(...(ends as unknown as Port<never, never>[]))
  return [...ends]
}

function nextBatch<In>(port: Port<never, In>): Promise<readonly In[]> {
  return new Promise((resolve) => port.onBatch(resolve))
}

/** Returns the message that carries everything posted in one turn. */
async function envelopeOf<Out, In>(
  packing: PortCodecs<Out, In>,
  post: (port: Port<Out, In>) => void,
): Promise<unknown> {
  const { port1, port2 } = new MessageChannel()
  const port = createThreadPort<Out, In>(port1, systemClock, packing)
  ports.push(port as unknown as Port<never, never>)
  const received = new Promise((resolve) => port2.once('message', resolve))
  post(port)
  const envelope = await received
  port2.close()
  return envelope
}

const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, (_, i) => i % 251)

const COMMANDS: readonly SqlCommand[] = [
  {
    kind: 'execute',
    requestId: 2 ** 53 - 1,
    database: 3,
    timeoutMs: 10_000,
    stream: 5,
    principal: 2 ** 33,
    isAdmin: true,
    count: 2,
    statements: bytes(100),
  },
  { kind: 'publishCommit', database: 1, speculation: 77 },
  { kind: 'abortSpeculation', database: 1, epoch: 4 },
  { kind: 'applyCommit', database: 9, pages: bytes(300) },
  { kind: 'applyCommit', database: 9, pages: bytes(17_000) },
  { kind: 'beginEntry', index: 2 ** 40 },
  { kind: 'markApplied', index: 2 ** 40 },
  {
    kind: 'query',
    requestId: 5,
    database: 2,
    statement: bytes(30),
    stream: 4,
    principal: 3,
    isAdmin: undefined,
  },
  {
    kind: 'query',
    requestId: 6,
    database: 2,
    statement: bytes(17_000),
    credit: 2,
  },
  {
    kind: 'query',
    requestId: 7,
    database: 2,
    statement: bytes(31),
    stream: 4,
    principal: 3,
    isAdmin: true,
    credit: 8,
  },
  {
    kind: 'execute',
    requestId: 2,
    database: 3,
    timeoutMs: 10_000,
    stream: 6,
    principal: 2 ** 33,
    isAdmin: undefined,
    count: 1,
    statements: bytes(200_000),
  },
  { kind: 'step', requestId: 8, transaction: 3, statement: bytes(40) },
  { kind: 'step', requestId: 9, transaction: 4, statement: bytes(17_000) },
  { kind: 'commit', requestId: 12, transaction: 3 },
  { kind: 'setLeadership', term: 4, epochs: [{ database: 1, epoch: 2 }] },
]

const EXECUTED = {
  kind: 'executed',
  requestId: 8,
  database: 2,
  epoch: 1,
  term: 12,
  speculation: 900,
  pages: bytes(250),
  isFragmented: false,
  result: bytes(9),
  others: [],
} as const

const REPORTS: readonly SqlReport[] = [
  { kind: 'stepped', requestId: 3, result: bytes(20), isUnlocked: true },
  { kind: 'stepped', requestId: 4, result: bytes(20), isUnlocked: false },
  { kind: 'stepped', requestId: 5, result: bytes(17_000) },
  EXECUTED,
  { ...EXECUTED, pages: bytes(17_000) },
  { ...EXECUTED, others: [11, 12].map((requestId) => ({ requestId, result: bytes(requestId) })) },
  { ...EXECUTED, others: [{ requestId: 11, result: bytes(17_000) }] },
  { ...EXECUTED, pages: bytes(50_000), others: [{ requestId: 11, result: bytes(9) }] },
  { ...EXECUTED, pages: bytes(0), isFragmented: true },
  { kind: 'applied', index: 12 },
  { kind: 'rolledBack', requestId: 4 },
  {
    kind: 'rows',
    requestId: 1,
    index: 2 ** 40,
    columns: ['a', 'ä'],
    rowCount: 3,
    cells: bytes(64),
    last: true,
  },
  {
    kind: 'rows',
    requestId: 1,
    index: 2 ** 40,
    columns: [],
    rowCount: 0,
    cells: bytes(0),
    last: false,
  },
  {
    kind: 'rows',
    requestId: 2,
    index: 2 ** 40,
    columns: ['a'],
    rowCount: 1,
    cells: bytes(17_000),
    last: false,
  },
]

describe('a port between threads', () => {
  test('delivers the commands of a tick as one batch, in order', async () => {
    const [replica, sql] = open()
    for (const command of COMMANDS) replica.post(command)
    expect(await nextBatch(sql)).toEqual(COMMANDS)
  })

  test('delivers the reports of a tick as one batch, in order', async () => {
    const [replica, sql] = open()
    for (const report of REPORTS) sql.post(report)
    expect(await nextBatch(replica)).toEqual(REPORTS)
  })

  test('delivers batches in which some, all or no messages are packed', async () => {
    const random = new SeededRandom(SEED)
    for (let round = 0; round < 50; round++) {
      const [replica, sql] = open()
      const posted = Array.from({ length: 1 + random.below(20) }, () => random.pick(COMMANDS))
      for (const command of posted) replica.post(command)
      const brought = await nextBatch(sql)
      expect(isDeepStrictEqual(brought, posted), `round ${round}`).toBe(true)
    }
  })

  test('packs frequent messages into one buffer', async () => {
    const packing = { out: SQL_COMMAND_PACKING, in: SQL_REPORT_PACKING }
    const envelope = await envelopeOf(packing, (port) => {
      port.post(COMMANDS[0]!)
      port.post(COMMANDS[1]!)
    })
    expect(envelope).toBeInstanceOf(Uint8Array)
  })

  test('packs a commit of several requests with its pages, and does not transfer the buffers of the sender', async () => {
    const packing = { out: SQL_REPORT_PACKING, in: SQL_COMMAND_PACKING }
    const pages = bytes(100_000) as Uint8Array<ArrayBuffer>
    const others = [{ requestId: 9, result: bytes(9) }]
    const envelope = await envelopeOf(packing, (port) => {
      port.post({ ...EXECUTED, pages, others }, [pages.buffer])
    })
    expect(envelope).toBeInstanceOf(Uint8Array)
    expect(pages).toHaveLength(100_000)
  })
})

test('a message that cannot be read closes the port, since later ones would follow a gap', () => {
  const { port1 } = new MessageChannel()
  const causes: Error[] = []
  createThreadPort(port1, systemClock).onClosed((cause) => causes.push(cause))
  const cause = new Error('Unable to deserialize cloned data')
  port1.emit('messageerror', cause)
  port1.close()
  expect(causes).toEqual([cause])
})

test('a batch stays unchanged while later ones of any size are packed', async () => {
  const [sender, receiver] = open()
  const batches = [1, 3, 1, 200, 1, 40, 2].map((count, database) =>
    Array.from({ length: count }, () => ({
      kind: 'applyCommit' as const,
      database,
      pages: bytes(1000).fill(database, 500),
    })),
  )
  const received: (readonly SqlCommand[])[] = []
  const all = new Promise<void>((resolve) =>
    receiver.onBatch((batch) => {
      if (received.push(batch) === batches.length) resolve()
    }),
  )
  for (const batch of batches) {
    for (const command of batch) sender.post(command)
    await nextTurn(systemClock)
  }
  await all
  expect(isDeepStrictEqual(received, batches)).toBe(true)
})

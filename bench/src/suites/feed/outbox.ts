// Whether the delivery of messages keeps up with senders that write as fast as they can.

import { setTimeout as pause } from 'node:timers/promises'
import { sql } from '@quorumlite/client'
import { deliverMessages, message, OUTBOX_SCHEMA } from 'quorumlite/changes'
import { ProcessCluster } from '../../cluster/process-cluster.ts'
import { Owner } from '../../peers/servers/owner.ts'
import { interleaved, medianOf, type Result, type SuiteOptions } from '../../suite.ts'

const SENDERS = 16
const SAMPLE_MS = 100

export function outbox(options: SuiteOptions): Promise<Result[]> {
  return interleaved(
    options,
    [1, 3].map((deliverers) => {
      const name = `outbox of one database, ${deliverers} delivering`
      return { label: name, once: async () => ({ name, ...(await measure(deliverers, options)) }) }
    }),
  )
}

async function measure(deliverers: number, options: SuiteOptions): Promise<Omit<Result, 'name'>> {
  await using owner = new Owner()
  const cluster = owner.use(await ProcessCluster.start())
  const client = owner.use(await cluster.connect())
  await client.createDatabase('source')
  const source = client.database('source')
  await source.execute(OUTBOX_SCHEMA)
  await client.execute(`${OUTBOX_SCHEMA} CREATE TABLE received(n)`)
  const add = (n: number) => ({
    database: 'main',
    statements: [sql`INSERT INTO received VALUES (${n})`],
  })
  for (let i = 0; i < deliverers; i++)
    owner.use(await deliverMessages(owner.use(await cluster.connect()), { add }))

  let [sent, isSending] = [0, true]
  const send = async (): Promise<void> => {
    for (; isSending; sent++) await source.execute(message(source, 'add', sent))
  }
  const senders = Promise.all(Array.from({ length: SENDERS }, send))
  const progress = async (): Promise<{ atMs: number; sent: number; received: number }> => {
    const [row] = await client.query<{ n: number }>('SELECT ifnull(max(rowid), 0) n FROM received')
    return { atMs: performance.now(), sent, received: row!.n }
  }
  await pause(options.warmUpSeconds * 1000)
  const samples = [await progress()]
  while (performance.now() < samples[0]!.atMs + options.seconds * 1000)
    samples.push(await pause(SAMPLE_MS).then(progress))
  isSending = false
  await senders

  const [first, last] = [samples[0]!, samples.at(-1)!]
  const seconds = (last.atMs - first.atMs) / 1000
  const backlogs = samples.map((it) => it.sent - it.received)
  return {
    callers: SENDERS,
    opsPerSecond: (last.received - first.received) / seconds,
    extra: {
      sentPerSecond: (last.sent - first.sent) / seconds,
      backlogFirstHalf: medianOf(backlogs.slice(0, backlogs.length >> 1)),
      backlogSecondHalf: medianOf(backlogs.slice(backlogs.length >> 1)),
      backlogMax: Math.max(...backlogs),
    },
    reference: 'bar: the backlog does not grow',
  }
}

// The process of `SmallWrites`. Of five writes, two insert a ticket, two update one and one deletes one.

import { on } from 'node:events'
import { importProduct } from '../cluster/base-build.ts'
import { Latencies } from '../load/latencies.ts'
import { OpenLoop } from '../load/open-loop.ts'
import { PostgresClient } from '../peers/clients/postgres-client.ts'
import type { SmallWritesSetup, Waits, WriteTarget } from './small-writes.ts'
import { VOCABULARIES } from './tickets.ts'

interface Writer {
  execute(sql: string, parameters: (string | number)[]): Promise<unknown>
}

const WRITES_PER_SECOND = 250
const INSERT = `INSERT INTO ticket (id, customer, status, subject, updated) VALUES (?, ?, 'open', ?, ?)`

process.on('disconnect', () => process.exit())
const messages = on(process, 'message')
const [{ target, rows }] = (await messages.next()).value as [SmallWritesSetup]
const writer = await connectTo(target)
let sent = 0
let latencies = new Latencies()
let worst = noWaits()

const loop = new OpenLoop(timeWrite)
void loop.offer(WRITES_PER_SECOND, Infinity)
while (!(await messages.next()).done) {
  await loop.drain()
  const { p50Ms, p99Ms } = latencies.summary()
  process.send!({ p50Ms, p99Ms, ...worst } satisfies Waits)
  latencies = new Latencies()
  worst = noWaits()
}

async function connectTo(to: WriteTarget): Promise<Writer> {
  if (to.kind === 'PostgreSQL') return new PostgresClient(to.url)
  return (await importProduct(to.checkout)).connect(to.options)
}

function noWaits(): Omit<Waits, 'p50Ms' | 'p99Ms'> {
  return { longestMs: 0, longestAtMs: 0, failed: 0, firstError: undefined }
}

async function timeWrite(): Promise<void> {
  const sentMs = performance.now()
  await write(++sent).catch((error: unknown) => {
    worst = { ...worst, failed: worst.failed + 1, firstError: worst.firstError ?? String(error) }
  })
  const tookMs = performance.now() - sentMs
  latencies.add(tookMs)
  if (tookMs > worst.longestMs)
    worst = { ...worst, longestMs: tookMs, longestAtMs: Date.now() - tookMs }
}

function write(number: number): Promise<unknown> {
  const below = (limit: number): number => Math.floor(Math.random() * limit)
  const subject = (): string => VOCABULARIES.map((size) => `word${below(size)}`).join(' ')
  const [id, now] = [1 + below(rows), rows + number]
  switch (number % 5) {
    case 0:
      return writer.execute('DELETE FROM ticket WHERE id = ?', [id])
    case 1:
      return writer.execute(`UPDATE ticket SET status = 'open', updated = ? WHERE id = ?`, [
        now,
        id,
      ])
    case 2:
      return writer.execute('UPDATE ticket SET subject = ? WHERE id = ?', [subject(), id])
    default:
      return writer.execute(INSERT, [now, below(rows / 10), subject(), now])
  }
}

import { setTimeout as pause } from 'node:timers/promises'
import type { Client } from '@quorumlite/client'

const PAUSE_MS = 5

export interface BystanderReport {
  /** The longest time in which no write and read succeeded. */
  readonly gapMs: number
  readonly writes: number
  readonly errors: readonly string[]
}

/** An ordinary client: writes a row and reads it, again and again, until `signal` aborts. */
export function runBystander(client: Client, signal: AbortSignal): Promise<BystanderReport> {
  return runCalls(async (count) => {
    const { lastInsertRowid } = await client.execute('INSERT INTO bystander VALUES (?)', [count])
    await client.query('SELECT * FROM bystander WHERE rowid = ?', [lastInsertRowid!])
  }, signal)
}

/** As `runBystander`, with any way to write and read. */
export async function runCalls(
  writeAndRead: (count: number) => Promise<void>,
  signal: AbortSignal,
): Promise<BystanderReport> {
  const errors: string[] = []
  let writes = 0
  let gapMs = 0
  let succeededAtMs = performance.now()
  while (!signal.aborted) {
    const sinceMs = succeededAtMs
    try {
      await writeAndRead(writes)
      writes++
      succeededAtMs = performance.now()
    } catch (error) {
      errors.push(String(error))
    }
    gapMs = Math.max(gapMs, performance.now() - sinceMs)
    await pause(PAUSE_MS)
  }
  return { gapMs, writes, errors }
}

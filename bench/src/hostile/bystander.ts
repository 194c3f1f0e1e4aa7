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
export async function runBystander(client: Client, signal: AbortSignal): Promise<BystanderReport> {
  const errors: string[] = []
  let writes = 0
  let gapMs = 0
  let succeededAtMs = performance.now()
  while (!signal.aborted) {
    const sinceMs = succeededAtMs
    try {
      const { lastInsertRowid } = await client.execute('INSERT INTO bystander VALUES (?)', [writes])
      await client.query('SELECT * FROM bystander WHERE rowid = ?', [lastInsertRowid!])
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

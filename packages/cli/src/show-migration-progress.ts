import { setTimeout } from 'node:timers/promises'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { CommandIo } from './command-types.ts'
import { printable } from './output.ts'
import { fit } from './rendering/display-width.ts'
import { describeWriteProgress } from './reports/describe-write-progress.ts'

const POLL_MS = 500
/** A member that is down delays each answer by this long. */
const MEMBER_TIMEOUT_MS = 1_000
const DEFAULT_COLUMNS = 80

/** Shows the running migration of the client's database on the progress line, until it is disposed. */
export function showMigrationProgress(client: Client, io: CommandIo): Disposable {
  const stop = new AbortController()
  const { signal } = stop
  const show = async (): Promise<void> => {
    await setTimeout(POLL_MS, undefined, { signal })
    const list = await clusterOf(client).activity({ signal, timeoutMs: MEMBER_TIMEOUT_MS })
    const found = list.activities.find((it) => it.migration && it.database === client.name)
    if (signal.aborted) return
    const parts = found ? [describeWriteProgress(found), printable(found.sql ?? '')] : []
    // A line that wraps could not be replaced.
    const width = (io.streams?.output.columns || DEFAULT_COLUMNS) - 1
    io.progress(fit(parts.filter(Boolean).join(': '), width))
  }
  void (async () => {
    // The migration itself reports a cluster that cannot be reached.
    while (!signal.aborted) await show().catch(() => {})
  })()
  return {
    [Symbol.dispose]: () => {
      stop.abort()
      io.progress('')
    },
  }
}

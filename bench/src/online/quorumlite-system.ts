// Three nodes with default settings, the change feed, and an archive in a local directory.

import { openAsBlob } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import type { ArchiveStatus } from '@quorumlite/wire'
import type { Client } from 'quorumlite'
import type * as Changes from 'quorumlite/changes'
import type * as Load from 'quorumlite/load'
import { commandLineOf, importEntry, importProduct } from '../cluster/base-build.ts'
import { untilCheckpointed } from '../cluster/large-database.ts'
import type { Owner } from '../peers/servers/owner.ts'
import { type DataSet, type System, TIMEOUT_MS } from './system.ts'
import { csvFile, sqliteFile } from './tickets.ts'

const POLL_MS = 500

/** Nodes, the client and the CSV loader are those of the build in `checkout`. */
export async function startQuorumliteSystem(
  checkout: string,
  owner: Owner,
  { directory, rows }: DataSet,
): Promise<System> {
  const file = sqliteFile(directory, rows)
  const { connect, migrate } = await importProduct(checkout)
  const { enableChanges } = await importEntry<typeof Changes>(checkout, 'quorumlite/changes')
  const { loadCsv } = await importEntry<typeof Load>(checkout, 'quorumlite/load')
  const args = ['--archive', pathToFileURL(owner.makeDirectory('archive')).href]
  const main = commandLineOf(checkout)
  const cluster = owner.use(await ProcessCluster.start(3, () => ({ main, args })))
  const options = { addresses: cluster.addresses, secret: { file: cluster.secretFile } }
  const client = owner.use(await connect(options))
  const long = { timeoutMs: TIMEOUT_MS }
  await client.importDatabase('main', await openAsBlob(file), { ...long, replace: true })
  await enableChanges(client, long)
  await client.execute('CREATE TABLE marker (id INTEGER PRIMARY KEY)', [], long)
  const observer = await cluster.connect()
  const archive = owner.use(new ArchiveWatch(observer))
  const history: { name: string; sql: string }[] = []
  return {
    target: { kind: 'quorumlite', checkout, options },
    async run({ quorumlite: how }, onStart) {
      const csv = how === 'csv' ? csvFile(directory, rows) : ''
      onStart()
      if (how === 'csv') await loadCsv(client, csv, { ...long, table: 'contact' })
      else if ('execute' in how) await client.execute(how.execute, [], long)
      else {
        history.push({ name: `${history.length + 1}`, sql: how.migrate })
        await migrate(client, history, { ...long, baseline: 'none' })
      }
    },
    async settle() {
      const committedMs = Date.now()
      // An operation may have changed nothing, so the archive gets a commit to arrive at.
      await client.execute('INSERT INTO marker DEFAULT VALUES', [], long)
      await until(() => archive.covers(committedMs), 'the archive', { timeout: TIMEOUT_MS })
      const archiveLagMs = Date.now() - committedMs
      await untilCheckpointed(observer)
      return { archiveLagMs, ...archive.take() }
    },
  }
}

/** Follows the archiver's reports, which come about once a second. */
class ArchiveWatch implements AsyncDisposable {
  readonly #following: Promise<void>
  #latest: ArchiveStatus | undefined
  #peakLagMs = 0
  #takenGaps = 0
  #isStopped = false
  #failure: unknown

  constructor(client: Client) {
    this.#following = this.#follow(client).catch((cause: unknown) => void (this.#failure = cause))
  }

  covers(timeMs: number): boolean {
    if (this.#failure) throw new Error('cannot read the status', { cause: this.#failure })
    return this.#latest?.state === 'following' && (this.#latest.to?.timeMs ?? 0) >= timeMs
  }

  /** Returns the figures since the last call. */
  take(): { peakLagMs: number; gaps: number } {
    const gaps = this.#latest?.gaps ?? 0
    const figures = { peakLagMs: this.#peakLagMs, gaps: gaps - this.#takenGaps }
    this.#peakLagMs = 0
    this.#takenGaps = gaps
    return figures
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    return this.#following
  }

  async #follow(client: Client): Promise<void> {
    while (!this.#isStopped) {
      this.#latest = (await clusterOf(client).status()).archive
      this.#peakLagMs = Math.max(this.#peakLagMs, this.#latest?.lagMs ?? 0)
      await sleep(POLL_MS)
    }
  }
}

import assert from 'node:assert'
import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { MIB } from '../cluster/large-database.ts'
import { ProcessCluster } from '../cluster/process-cluster.ts'
import { anonymousBytes } from '../cluster/process-usage.ts'
import { makeSampleFile, moveFile, runShell } from '../cluster/sample-file.ts'
import type { Result, Suite } from '../suite.ts'

const LONG = { timeoutMs: 3_600_000 }
const CONTENT = 'SELECT count(*) AS count, sum(id + count + length(body)) AS sum FROM item'

/** Runs once, and fails unless the data is intact after each step. */
export const largeFaults: Suite = {
  name: 'large-faults',
  summary: 'with --memory-mib 512: load, index, kill the leader during a VACUUM, wipe a node',
  async run({ databaseMib, progress }) {
    await using cluster = await ProcessCluster.start(3, () => ({ args: ['--memory-mib', '512'] }))
    const client = await cluster.connect()
    const db = client.database('large')
    const results: Result[] = []
    const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      progress(name)
      const beganMs = performance.now()
      await work()
      const checksums = await cluster.checksums(client, 'large', LONG.timeoutMs)
      assert(
        new Set(checksums).size === 1,
        `after '${name}', the checksums are ${checksums.join()}`,
      )
      const seconds = (performance.now() - beganMs) / 1000
      const anonymousMiB =
        Math.max(...cluster.nodes.map((it) => anonymousBytes(it.ready.pid))) / MIB
      results.push({ name, extra: { seconds, anonymousMiB } })
      progress(`${name}: ${Math.round(seconds)} s, ${Math.round(anonymousMiB)} MiB`)
    }
    {
      using file = await makeSampleFile(databaseMib, progress)
      await step(`load ${databaseMib} MiB`, () => moveFile(cluster, 'load', 'large', file.path))
    }
    const [content] = await db.query(CONTENT, [], LONG)
    await step('CREATE INDEX', () => db.execute('CREATE INDEX by_tag ON item(tag)', [], LONG))
    await step('VACUUM, whose leader is killed', async () => {
      const leader = await cluster.leader(client)
      const commitIndex = async (): Promise<number> =>
        Math.max(
          ...(await clusterOf(client).status()).nodes.map((it) => it.status?.commitIndex ?? 0),
        )
      // Each entry of a large commit has about 1 MiB.
      const quarter = (await commitIndex()) + databaseMib / 4
      const kill = async (): Promise<void> => {
        await cluster.until(async () => (await commitIndex()) > quarter, 'VACUUM', LONG.timeoutMs)
        await cluster.nodes[leader]!.kill()
        await cluster.startNode(leader)
      }
      await Promise.all([db.execute('VACUUM', [], LONG), kill()])
    })
    await step('wipe a node, and rejoin', async () => {
      const follower = ((await cluster.leader(client)) + 1) % cluster.nodes.length
      await cluster.wipe(follower)
      await cluster.startNode(follower)
    })
    const path = join(cluster.directory, 'export.db')
    await step('export', () => moveFile(cluster, 'export', 'large', path))
    await step("stock SQLite's integrity_check", async () => {
      assert.equal(await runShell(path, 'PRAGMA integrity_check'), 'ok')
      assert.equal(await runShell(path, CONTENT), Object.values(content!).join('|'))
    })
    return results
  },
}

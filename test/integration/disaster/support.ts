import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Database } from '@quorumlite/client'
import { createEngine } from '@quorumlite/sqlite'
import { openStorage, type NodeStorage } from '@quorumlite/storage'
import { beginTimeline } from '../../../packages/node/src/offline/begin-timeline.ts'
import type { InlineCluster } from '../../support/inline-cluster.ts'

const BIN = fileURLToPath(
  new URL('../../../packages/quorumlite/bin/quorumlite.js', import.meta.url),
)
const engine = await createEngine()

/** Opens the disk of a machine whose node does not run. */
export function withStorage<T>(
  cluster: InlineCluster,
  machine: number,
  use: (storage: NodeStorage) => T | Promise<T>,
): Promise<T> {
  const run = async (): Promise<T> => {
    const disk = cluster.machines[machine]!.disk.open()
    await using storage = await openStorage({ ...disk, segmentBytes: 64 << 10 })
    return await use(storage)
  }
  return cluster.run(run())
}

export async function recoverMachine(cluster: InlineCluster, machine: number): Promise<void> {
  const { random } = cluster.machines[machine]!
  await withStorage(cluster, machine, (storage) => beginTimeline(storage, engine, random))
}

/** The column `a` of the table `t`. */
export async function valuesOf(database: Database): Promise<unknown[]> {
  return (await database.query('select a from t order by rowid')).map(({ a }) => a)
}

export function quorumlite(
  ...args: string[]
): Promise<{ code: unknown; out: string; err: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [BIN, ...args], (error, out, err) =>
      resolve({ code: error ? error.code : 0, out, err }),
    )
  })
}

import { buffer } from 'node:stream/consumers'
import type { Client } from '@quorumlite/client'
import type { NodeLimits } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import type { SeededRandom } from '../../sim/random.ts'
import { TABLE } from './archived-cluster.ts'

export const NAMES: readonly string[] = ['main', 'a', 'b', 'c']

/** Commits of 3 pages are fragmented, and those of 13 are drafts. */
export const SMALL_LIMITS: Partial<NodeLimits> = {
  fragmentBytesMax: 9 << 10,
  transactionPagesMax: 12,
  checkpointLogBytes: 96 << 10,
  trailingEntries: 4,
  commitHistoryMs: 30_000,
  scrubBytesPerSecond: 0,
}

const file = await buffer(
  (await scriptToFile(`${TABLE}; insert into t (v) values (randomblob(90000))`)).stream(),
)

/** One random change. It may be refused, or its outcome unknown. */
export async function change(client: Client, random: SeededRandom): Promise<void> {
  const [name, other] = [random.pick(NAMES), random.pick(NAMES)]
  const write =
    (...sql: string[]) =>
    () =>
      client.database(name).batch([TABLE, ...sql])
  const insert = (value: string) => `insert into t (v) values (${value})`
  const often = [write(insert('randomblob(20)')), () => client.createDatabase(name)]
  const pick: () => Promise<unknown> = random.pick([
    ...often,
    ...often,
    write(insert('randomblob(20000)')),
    write(insert('randomblob(150000)')),
    // Pages of zeros have a hash, unlike holes.
    write(insert('zeroblob(20000)')),
    // These pages are allocated and freed in the same transaction.
    write(insert('randomblob(30000)'), 'delete from t where id = last_insert_rowid()'),
    write('update t set v = randomblob(length(v)) where id % 3 = 0'),
    write('delete from t where id % 2 = 0 or length(v) > 100000'),
    write(`alter table t add column c${Math.floor(random.next() * 1e6)}`),
    write('create index if not exists by_length on t (length(v))'),
    write('drop table t'),
    () => client.database(name).execute('vacuum'),
    () => client.database(name).execute('vacuum'),
    () => client.copyDatabase(name, other),
    () => client.copyDatabase(name, other),
    () => client.dropDatabase(name),
    () => client.importDatabase(name, file, { replace: true }),
    () => client.setSizeLimit(random.pick([null, 1 << 30]), { database: name }),
  ])
  await pick().catch(unlessTyped)
}

export function unlessTyped(error: unknown): undefined {
  if (!(error instanceof QuorumliteError)) throw error
}

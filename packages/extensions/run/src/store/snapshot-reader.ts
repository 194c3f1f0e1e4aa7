import type { Database } from '@quorumlite/client'
import type { EntryRecord, Path, StoredBlock, StoredChanges } from '../directory/records.ts'
import {
  readState,
  REMOVAL_KEPT_IDS,
  type SnapshotPosition,
  type StoreReader,
  type StoreState,
} from './store.ts'

/** Calls `use` with the newest snapshot, which stays readable while the primary goes on. */
export function withSnapshot<Result>(
  db: Database,
  signal: AbortSignal,
  use: (snapshot: SnapshotReader) => Promise<Result>,
): Promise<Result> {
  return db.transaction(async (tx) => use(new SnapshotReader(tx, await readState(tx))), {
    readOnly: true,
    durationMs: Infinity,
    integers: 'mixed',
    signal,
  })
}

const ROWS_PER_QUERY = 4_000

type EntryRow = Omit<EntryRecord, 'target'> & { id: number; path: Uint8Array; target: Uint8Array }
type BlockRow = { id: number; fileId: number; number: number; hash: number | bigint | null }

export class SnapshotReader {
  readonly state: StoreState
  readonly #reader: StoreReader

  constructor(reader: StoreReader, state: StoreState) {
    this.#reader = reader
    this.state = state
  }

  /** Whether this snapshot has grown out of another one. After a restore, it may not have. */
  async descendsFrom({ token, published }: SnapshotPosition): Promise<boolean> {
    if (token === this.state.token) return published <= this.state.published
    const query = 'select 1 from tenure where token = ? and published >= ?'
    return (await this.#reader.query(query, [token, published])).length > 0
  }

  /** Returns undefined if the changes since that snapshot are not known, or no longer. */
  async changesSince(position: SnapshotPosition): Promise<StoredChanges | undefined> {
    if (position.published < this.state.collected - REMOVAL_KEPT_IDS) return undefined
    return (await this.descendsFrom(position)) ? this.#readAfter(position.published) : undefined
  }

  whole(): Promise<StoredChanges> {
    return this.#readAfter(0)
  }

  async #readAfter(afterId: number): Promise<StoredChanges> {
    const entries = new Map<Path, EntryRecord | undefined>()
    await this.#forEachRow<EntryRow>(
      'select id, path, mode, size, mtime_ms as mtimeMs, file_id as fileId, target from entry',
      afterId,
      ({ path, mode, size, mtimeMs, fileId, target }) => {
        const record = { mode, size, mtimeMs, fileId, target: decodePath(target) }
        entries.set(decodePath(path), mode === 0 ? undefined : record)
      },
    )
    const blocks = new Map<number, Map<number, StoredBlock>>()
    await this.#forEachRow<BlockRow>(
      'select id, file_id as fileId, number, hash from block',
      afterId,
      ({ id, fileId, number, hash }) => {
        if (hash === null || number < 0) return
        const ofFile = blocks.get(fileId) ?? new Map<number, StoredBlock>()
        blocks.set(fileId, ofFile.set(number, { id, hash: BigInt(hash) }))
      },
    )
    return { entries, blocks, readBlocks: (ids) => this.#readBlocks(ids) }
  }

  async #readBlocks(ids: readonly number[]): Promise<Map<number, Uint8Array>> {
    const rows = await this.#reader.query<{ id: number; data: Uint8Array }>(
      'select id, data from block where id in (select value from json_each(?))',
      [JSON.stringify(ids)],
    )
    return new Map(rows.map(({ id, data }) => [id, data]))
  }

  async #forEachRow<Row extends { id: number }>(
    select: string,
    afterId: number,
    onRow: (row: Row) => void,
  ): Promise<void> {
    const query = `${select} where id > ? and id <= ? order by id limit ${ROWS_PER_QUERY}`
    for (let lastId = afterId; ;) {
      const rows = await this.#reader.query<Row>(query, [lastId, this.state.published])
      for (const row of rows) {
        onRow(row)
        lastId = row.id
      }
      if (rows.length < ROWS_PER_QUERY) return
    }
  }
}

function decodePath(bytes: Uint8Array): Path {
  return Buffer.from(bytes).toString('latin1')
}

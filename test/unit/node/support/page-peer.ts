// Real storages that follow one history of page changes, and send snapshots to each other.

import type { PageChange } from '@quorumlite/pages'
import { openStorage, type ReplicaStorage, type NodeStorage } from '@quorumlite/storage'
import { createSimulatedDisk } from '@quorumlite/testing'
import { PAGE_BYTES, type Adoption } from '@quorumlite/wire'
import { inlineCompression } from '../../../../packages/core/node/src/replica/snapshot/compression.ts'
import {
  decodeChunk,
  PageChunkEncoder,
} from '../../../../packages/core/node/src/replica/snapshot/page-chunk-codec.ts'
import { diffPages } from '../../../../packages/core/node/src/replica/snapshot/page-diff.ts'
import {
  addPages,
  createBitmap,
} from '../../../../packages/core/node/src/replica/state-machine/page-bitmap.ts'

export interface ModelDatabase {
  readonly id: number
  readonly family: number
  readonly createdIndex: number
  readonly pageCount: number
  /** Set in a draft. */
  readonly target?: number | undefined
  /** By page number, without holes: the index of the entry that wrote it. */
  readonly pages: ReadonlyMap<number, number>
}

/** Each change is one log entry. */
export class History {
  readonly entries: { changes: PageChange[]; databases: readonly ModelDatabase[] }[] = [
    { changes: [], databases: [] },
  ]

  readonly adoptions: Adoption[] = []

  get index(): number {
    return this.entries.length - 1
  }

  get databases(): readonly ModelDatabase[] {
    return this.entries.at(-1)!.databases
  }

  /** Returns the id of a new database, which is empty or a clone. */
  create(source?: ModelDatabase, target?: number): number {
    const id = this.index + 1
    const database = {
      family: id,
      pageCount: 0,
      pages: new Map(),
      ...source,
      id,
      createdIndex: id,
      target,
    }
    const changes = [{ database: id, pgno: 1, throughPgno: Infinity, source: source?.id }]
    this.entries.push({ changes, databases: [...this.databases, database] })
    return id
  }

  drop(id: number): void {
    const databases = this.databases.filter((each) => each.id !== id && each.target !== id)
    this.entries.push({ changes: [], databases })
  }

  adopt({ id, target, pageCount, pages }: ModelDatabase): void {
    const changes = [{ database: target!, pgno: 1, throughPgno: Infinity, source: id }]
    const databases = this.databases
      .filter((each) => each.id !== id)
      .map((each) => (each.id === target ? { ...each, pageCount, pages } : each))
    const [first, ...later] = this.entries
      .slice(id)
      .map((entry) => entry.databases.find((each) => each.id === target)!)
    const targetChanges = createBitmap(first!.pageCount)
    for (let pgno = 1; pgno <= first!.pageCount; pgno++)
      if (later.some((it) => it.pageCount < pgno || it.pages.get(pgno) !== first!.pages.get(pgno)))
        addPages(targetChanges, pgno, pgno)
    this.entries.push({ changes, databases })
    this.adoptions.push({
      database: target!,
      beginIndex: id,
      adoptIndex: this.index,
      targetChanges,
    })
  }

  commit(id: number, pageCount: number, written: readonly number[]): void {
    const index = this.index + 1
    const databases = this.databases.map((each) => {
      if (each.id !== id) return each
      const kept = [...each.pages].filter(([pgno]) => pgno <= pageCount)
      return {
        ...each,
        pageCount,
        pages: new Map([...kept, ...written.map((pgno) => [pgno, index] as const)]),
      }
    })
    const changes = written.map((pgno) => {
      const data = Buffer.alloc(PAGE_BYTES)
      data.writeUInt32LE(index)
      data.writeUInt32LE(pgno, 4)
      return { database: id, pgno, data, hash: data.subarray(0, 8) }
    })
    const truncation = { database: id, pgno: pageCount + 1, throughPgno: Infinity }
    this.entries.push({ changes: [...changes, truncation], databases })
  }
}

const CONF = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }

export interface Transfer {
  readonly chunksMax?: number
  readonly sharesRanges?: boolean
  /** Ends an interrupted transfer with a power failure. */
  readonly crashes?: boolean
}

export class PagePeer {
  readonly disk = createSimulatedDisk({ random: { next: () => 0 } })
  readonly #history: History
  readonly #fanOut: number
  #storage!: NodeStorage
  blocksRead = 0
  pagesRead = 0
  pagesReceived = 0
  rangesReceived = 0
  resumed = 0

  constructor(history: History, fanOut: number) {
    this.#history = history
    this.#fanOut = fanOut
  }

  get group(): ReplicaStorage {
    return this.#storage.replica
  }

  get index(): number {
    return this.group.checkpoint?.index ?? 0
  }

  async open(): Promise<this> {
    const parts = this.disk.open()
    const getMany = parts.blocks.getMany.bind(parts.blocks)
    parts.blocks.getMany = (async (keys: Uint8Array[]) => {
      const found = await getMany(keys)
      this.blocksRead += keys.length
      this.pagesRead += found.filter((block) => block?.length === PAGE_BYTES).length
      return found
    }) as never
    this.#storage = await openStorage({ ...parts, fanOut: this.#fanOut })
    return this
  }

  /** Catches up from the log, and writes a checkpoint. */
  async checkpoint(): Promise<void> {
    const { index, entries, databases } = this.#history
    const missing = entries.slice(this.index + 1)
    if (missing.length === 0) return
    await this.group.append({
      hardState: { term: 1, vote: 0, commit: index },
      entries: missing.map((_, i) => ({
        index: this.index + 1 + i,
        term: 1,
        type: 0,
        data: Buffer.of(1),
      })),
    })
    using writer = this.group.beginCheckpoint(index)
    await writer.write(missing.flatMap(({ changes }) => changes))
    writer.keepOnly(new Set(databases.map(({ id }) => id)))
    await writer.finish({ index, term: 1, confState: CONF, state: Buffer.of(1) })
  }

  async collectGarbage(): Promise<void> {
    this.group.requestCollection()
    while (await this.group.collectGarbage());
  }

  /** Stages and installs the sender's checkpoint in the steps of `SnapshotReceiver`, unless it is too old. */
  async receive(sender: PagePeer, transfer: Transfer = {}): Promise<void> {
    const { chunksMax = Infinity, sharesRanges = true } = transfer
    if (sender.index <= this.index) return
    const resumed = await this.group.resumeInstall()
    const staging = resumed ?? (await this.group.beginInstall({ merge: this.index > 0 }))
    const { coverage } = staging
    if (coverage.ranges.some(({ index }) => index > sender.index)) return staging.suspend()
    if (resumed) this.resumed++
    using pinned = sender.group.pinCheckpoint()!
    const { index } = pinned.checkpoint
    const { databases } = this.#history.entries[index]!
    const encoder = new PageChunkEncoder(inlineCompression, [])
    let chunks = 0
    for await (const chunk of diffPages(pinned, {
      coverage,
      databases,
      adoptions: this.#history.adoptions.filter(({ adoptIndex }) => adoptIndex <= index),
      sharesRanges,
      corrupt: new Map(),
    })) {
      const { database, throughPgno: pgno } = chunk
      const changes = await decodeChunk(await encoder.encode(chunk), inlineCompression)
      if (pgno === databases.find(({ id }) => id === database)!.pageCount) {
        changes.push({ database, pgno: pgno + 1, throughPgno: Infinity })
      }
      await staging.putPages(changes, { through: { database, pgno }, index })
      this.pagesReceived += chunk.pages.length
      this.rangesReceived += chunk.shared.length
      if (++chunks < chunksMax) continue
      if (!transfer.crashes) return staging.suspend()
      this.disk.crash('all')
      await this.open()
      return
    }
    staging.keepOnly(new Set(databases.map(({ id }) => id)))
    await staging.finish(pinned.checkpoint, { term: 1, vote: 0, commit: index })
  }

  /** All pages of the checkpoint, and those that the history has at its index. */
  async compare(): Promise<[found: string, expected: string]> {
    const found: string[] = []
    for (const id of this.group.databasesWithPages()) {
      for await (const pages of this.group.readPages(id)) {
        for (const { pgno, data } of pages) {
          const view = new DataView(data.buffer, data.byteOffset)
          found.push(`${id}.${pgno}: ${view.getUint32(4, true)} of ${view.getUint32(0, true)}`)
        }
      }
    }
    const expected = this.#history.entries[this.index]!.databases.flatMap(({ id, pages }) =>
      [...pages]
        .toSorted(([a], [b]) => a - b)
        .map(([pgno, index]) => `${id}.${pgno}: ${pgno} of ${index}`),
    )
    return [found.join('\n'), expected.join('\n')]
  }
}

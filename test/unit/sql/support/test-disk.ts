import { BlockPages, BlockStore, FAN_OUT, RootWriter } from '@quorumlite/pages'
import { createSimulatedDisk } from '@quorumlite/testing'
import type {
  PinnedDatabase,
  PinnedPage,
} from '../../../../packages/core/sql/src/protocol/page-messages.ts'
import type { TestWorker } from './sql-worker.ts'

/** The blocks of checkpoints. None is ever deleted. */
export class TestDisk {
  readonly #blocks: BlockStore
  #nextPin = 1_000
  /** Blocks that engines have read. */
  reads = 0

  private constructor(blocks: BlockStore) {
    this.#blocks = blocks
  }

  static async open(): Promise<TestDisk> {
    const { blocks } = createSimulatedDisk({ random: { next: () => 0 } }).open()
    await blocks.open()
    const options = { fanOut: FAN_OUT, nextBlock: 1, onWriteFailed: (it: unknown) => it as Error }
    return new TestDisk(await BlockStore.open(blocks, options))
  }

  pages(): BlockPages {
    return new BlockPages((block) => (this.reads++, this.#blocks.readSync(block)))
  }

  serve({ engine }: TestWorker): void {
    engine.setPageSource(this.pages())
  }

  /** Returns the root of a database that has only these pages. */
  rootOf(pages: readonly PinnedPage[]): Promise<Uint8Array> {
    return this.#write(new Uint8Array(32), pages)
  }

  /** Writes the changed pages of all databases, as the replica does. Returns them with their new roots. */
  async checkpoint(worker: TestWorker): Promise<PinnedDatabase[]> {
    const pin = this.#nextPin++
    const pinning = worker.request({ kind: 'pinDatabases', pin })
    await worker.runPending()
    const written: PinnedDatabase[] = []
    for (const pinned of worker.answer(pinning, 'pinned').databases) {
      const { database, root, rootVersion: sinceVersion } = pinned
      const range = { sinceVersion, fromPgno: 1, pagesMax: 10_000 }
      const reading = worker.request({ kind: 'readPinnedPages', pin, database, ...range })
      await worker.runPending()
      const { pages } = worker.answer(reading, 'pinnedPages')
      written.push({ ...pinned, root: await this.#write(root, pages) })
    }
    const roots = written.filter(({ version, rootVersion }) => version !== rootVersion)
    worker.post({ kind: 'unpinDatabases', pin, roots })
    await worker.runPending()
    return written
  }

  async #write(base: Uint8Array, pages: readonly PinnedPage[]): Promise<Uint8Array> {
    const database = 1
    using writer = new RootWriter(this.#blocks, new Map())
    writer.setRoot(database, base)
    await writer.write(pages.map(({ pgno, data, hash }) => ({ database, pgno, data, hash })))
    await writer.persist()
    return writer.mapOf(database).encodedRoot
  }
}

// Objects can disappear or change after they are written, because of a bucket lifecycle rule, human
// error or a storage fault. Later files build on them, so the loss would be permanent. The verifier
// detects this corruption, and has the next round rewrite whatever the latest state requires.

import { isDamage } from '../api/archive-error.ts'
import type { ArchiveProgress } from '../api/results.ts'
import type { ArchiveCatalog, CatalogEntry } from '../objects/catalog.ts'
import { checkFiles, checkFilesExist, checkLog, type OnRead } from '../read/check-catalog.ts'
import { collect, mapAhead, pause } from '../waiting.ts'
import type { Rounds } from './catalog-rounds.ts'
import type { TimelineContext } from './timeline-context.ts'

/**
 * The slowest pace of the background verification. A larger archive is read in half of
 * `verifyEveryMs`.
 */
const BYTES_PER_SECOND_MIN = 8 << 20
/** When the verification is paced, the requests for one database count as this many bytes. */
const DATABASE_BYTES = 1 << 20
/**
 * The verifier pauses as soon as it is this far ahead of its pace. Pauses have to be short, because
 * a store closes a download that is not read for long.
 */
const PAUSE_MS_MIN = 20

export class Verifier {
  readonly #context: TimelineContext
  readonly #rounds: Rounds
  /** The id of the last database whose files were listed. */
  #listedId = 0

  constructor(context: TimelineContext, rounds: Rounds) {
    this.#context = context
    this.#rounds = rounds
  }

  /**
   * Checks that the files of the next `count` databases exist. Successive calls go round all of
   * them.
   */
  async checkExistence(count: number): Promise<void> {
    const { catalog } = this.#rounds
    if (!catalog) return
    const { layout } = this.#context
    // The first call starts at a varying database, so that an archiver that runs only briefly does
    // not check the same ones each time.
    this.#listedId ||= catalog.databases[catalog.index % catalog.databases.length]?.id ?? 0
    const entries = databasesAfter(catalog, this.#listedId, count)
    const check = (entry: CatalogEntry): Promise<boolean> =>
      this.#isIntact(checkFilesExist(layout, catalog, entry), entry)
    await collect(mapAhead(entries, layout.store.concurrency, check))
    this.#listedId = entries.at(-1)?.id ?? 0
  }

  /**
   * Reads all objects that one catalog needs, at full speed. If `reads` is false, LTX files are
   * only listed.
   */
  async checkAll(
    catalog: ArchiveCatalog,
    reads: boolean,
    onProgress: ((progress: ArchiveProgress) => void) | undefined,
  ): Promise<void> {
    const { layout } = this.#context
    const bytesTotal = fileBytesOf(catalog)
    let bytes = 0
    const onRead = (count: number): void => {
      bytes = Math.min(bytes + count, bytesTotal)
      onProgress?.({ phase: 'verifying', bytes, bytesTotal })
    }
    await this.#isIntact(
      checkLog(layout, catalog, () => undefined),
      catalog,
    )
    const check = (entry: CatalogEntry): Promise<boolean> =>
      this.#isIntact(
        reads
          ? checkFiles(layout, catalog, entry, onRead)
          : checkFilesExist(layout, catalog, entry),
        entry,
      )
    await collect(mapAhead(catalog.databases, layout.store.concurrency, check))
    if (reads) onRead(bytesTotal)
  }

  /**
   * Reads all that the latest state needs, slowly, one database after the other. Catalogs record
   * how far that has come, so that the next archiver continues there. Damage is repaired, and read
   * again.
   */
  async verify(everyMs: number): Promise<void> {
    const { layout, clock, changes } = this.#context
    const rounds = this.#rounds
    const { verifiedAtMs, pass: resumed } = rounds.verification ?? {}
    let pass = resumed ?? { beganMs: Math.floor(clock.wallMs()), throughId: -1 }
    await changes.until(() => !rounds.isBridging)
    const onRead = this.#pace(rounds.catalog!, everyMs)
    for (;;) {
      await changes.until(() => !rounds.isBridging)
      const catalog = rounds.catalog!
      const entry = catalog.databases.find(({ id }) => id > pass.throughId)
      if (pass.throughId < 0) {
        if (await this.#isIntact(checkLog(layout, catalog, onRead), catalog))
          pass = { ...pass, throughId: 0 }
      } else if (!entry) break
      else if (await this.#isIntact(checkFiles(layout, catalog, entry, onRead), entry))
        pass = { ...pass, throughId: entry.id }
      rounds.verification = { verifiedAtMs, pass }
      await onRead(DATABASE_BYTES)
    }
    rounds.verification = { verifiedAtMs: pass.beganMs }
  }

  #pace(catalog: ArchiveCatalog, everyMs: number): OnRead {
    const { clock, signal } = this.#context
    const bytesTotal = fileBytesOf(catalog) + catalog.databases.length * DATABASE_BYTES
    const bytesPerMs = Math.max(BYTES_PER_SECOND_MIN / 1000, bytesTotal / (everyMs / 2))
    let owedMs = 0
    return async (bytes) => {
      owedMs += bytes / bytesPerMs
      if (owedMs < PAUSE_MS_MIN) return
      await pause(owedMs, clock, signal)
      owedMs = 0
    }
  }

  /**
   * Awaits the check of a catalog or of a database, and returns whether it passed. If it found
   * damage, a repair is requested.
   */
  async #isIntact(check: Promise<void>, subject: ArchiveCatalog | CatalogEntry): Promise<boolean> {
    try {
      await check
      return true
    } catch (error) {
      if (!isDamage(error)) throw error
      if ('base' in subject) this.#rounds.repair(error, subject)
      // Damage counts only for the latest catalog, because retention may have deleted what an
      // earlier one needs.
      else if (subject === this.#rounds.catalog) this.#rounds.repair(error)
      return false
    }
  }
}

/** Returns up to `count` databases, beginning after `id` and wrapping around to the first one. */
export function databasesAfter(catalog: ArchiveCatalog, id: number, count: number): CatalogEntry[] {
  const { databases } = catalog
  const start = databases.findLastIndex((each) => each.id <= id) + 1
  return [...databases.slice(start, start + count), ...databases.slice(0, start)].slice(0, count)
}

function fileBytesOf({ databases }: ArchiveCatalog): number {
  return databases.reduce((sum, { base }) => sum + base.snapshotBytes + base.incrementBytes, 0)
}

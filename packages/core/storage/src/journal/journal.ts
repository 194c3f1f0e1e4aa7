// The journal stores appends in files of a fixed size ("segments"), which are reused when their
// records are obsolete. An append is one write to a file that already has its size. LevelDB would
// write the same bytes up to three times.
//
// The directory row in LevelDB names the first and last segment. It is written before a segment is
// first used, and before an obsolete one is removed or reused.

import { isDescriptorShortage } from '@quorumlite/runtime'
import type { DiskQueue } from '../disk-queue.ts'
import { closed, corrupted, isDiskFull, readFailed } from '../errors.ts'
import type { WriteSequencer } from '../write-sequencer.ts'
import type { JournalFile, JournalFiles, JournalRange } from '../journal-file-types.ts'
import {
  type RecordFields,
  type RecordLocation,
  addRecordChecksums,
  describeRecord,
  encodeRecord,
  recordAt,
  segmentSeed,
} from './journal-record.ts'
import type { RecoveredJournal } from './journal-recovery.ts'
import { PAGE_BYTES, SegmentWriter } from './segment-writer.ts'

/** Default size of a segment. */
export const SEGMENT_BYTES: number = 8 * 1024 * 1024
/** How many obsolete files are kept to become new segments. */
const REUSABLE_FILES_MAX = 2
/** Appends are split so that a segment has space for at least this many records. */
const RECORDS_PER_SEGMENT_MIN = 8
/**
 * While the next segment is not ready, the current one grows, up to this multiple of its size.
 * Creating a segment needs libuv's pool, which the service may keep busy.
 */
const SEGMENT_GROWTH_MAX = 8

export interface WrittenRecord extends RecordLocation {
  readonly number: number
  readonly bytes: Uint8Array
}

/** The newest durable records, as a byte range of the last segment. */
export interface JournalTail {
  readonly segment: number
  /**
   * The offset of a record that begins before the last page, or 0. The next append rewrites that
   * page, so only earlier bytes can show that the file was overwritten.
   */
  readonly start: number
  readonly end: number
}

export class Journal {
  readonly #files: JournalFiles
  readonly #disk: DiskQueue
  readonly #storageId: string
  readonly #sequencer: WriteSequencer
  readonly #segmentBytes: number
  readonly #saveRange: () => Promise<void>
  readonly #recovered: RecoveredJournal
  /** The size in bytes of each existing segment, by its number. */
  readonly #sizes: Map<number, number>
  readonly #reusableFiles: number[] = []
  readonly #obsoleteFiles: number[] = []
  #range: JournalRange
  #lastRecord: number
  #lastSegment: number
  #tailStart = 0
  #tailEnd: number
  #writer: SegmentWriter | undefined
  /** The file that was read last. */
  #reader: { readonly segment: number; readonly file: JournalFile } | undefined
  /** Resolves to the number of the next segment when it can be written. */
  #nextSegment: Promise<number> | undefined
  #isPreparing = false
  #lastAppend: Promise<unknown> = Promise.resolve()
  #lastTrim: Promise<unknown> = Promise.resolve()
  /**
   * Files with lower numbers than this may have data that a purge erases, so they are not reused.
   */
  #firstReusable = 0
  /** A segment that a purge has sealed. No more records are appended to it. */
  #endedSegment: number | undefined
  #damage: Error | undefined
  #closed = false
  #records = 0

  constructor(options: {
    readonly files: JournalFiles
    readonly disk: DiskQueue
    readonly storageId: string
    readonly sequencer: WriteSequencer
    readonly recovered: RecoveredJournal
    readonly segmentBytes: number
    /** Writes the current `range` to the directory row. */
    readonly saveRange: () => Promise<void>
  }) {
    const { recovered } = options
    this.#files = options.files
    this.#disk = options.disk
    this.#storageId = options.storageId
    this.#sequencer = options.sequencer
    this.#segmentBytes = options.segmentBytes
    this.#saveRange = options.saveRange
    this.#recovered = recovered
    this.#damage = recovered.damage
    this.#range = recovered.range
    this.#lastRecord = recovered.lastRecord
    this.#lastSegment = recovered.segmentInUse
    this.#tailEnd = recovered.end
    this.#sizes = new Map(recovered.sizes)
    for (const number of this.#sizes.keys()) {
      if (number < recovered.range.first) this.#release(number, REUSABLE_FILES_MAX)
    }
  }

  get range(): JournalRange {
    return this.#range
  }

  /** What is wrong with a salvaged journal. It accepts no appends until `replace` is called. */
  get damage(): Error | undefined {
    return this.#damage
  }

  /** Number of the last durable record; 0 if there never was one. */
  get lastRecord(): number {
    return this.#lastRecord
  }

  /** The segment of the last record, or the first segment if there is no record. */
  get lastSegment(): number {
    return this.#lastSegment
  }

  get tail(): JournalTail {
    return { segment: this.#lastSegment, start: this.#tailStart, end: this.#tailEnd }
  }

  /**
   * The maximum size of the entries in one record. Larger appends are split into several records,
   * which limits how much is read for one entry.
   */
  get recordBytesMax(): number {
    return this.#segmentBytes / RECORDS_PER_SEGMENT_MIN
  }

  /** Number of records written since the start. */
  get records(): number {
    return this.#records
  }

  /**
   * Resolves when the record is durable. Records are written one at a time, in the order of the
   * calls.
   */
  append(fields: Omit<RecordFields, 'number' | 'levelWrite'>): Promise<WrittenRecord> {
    const append = this.#lastAppend.then(() => this.#disk.run('append', () => this.#append(fields)))
    this.#lastAppend = append.catch(() => undefined)
    return append
  }

  async #append(fields: Omit<RecordFields, 'number' | 'levelWrite'>): Promise<WrittenRecord> {
    this.#assertWritable()
    if (this.#closed) throw closed()
    const number = this.#lastRecord + 1
    const levelWrite = this.#sequencer.lastNumber
    const bytes = encodeRecord({ number, levelWrite, ...fields })
    try {
      const writer = await this.#writerFor(bytes.length)
      // A write to LevelDB may have failed meanwhile, perhaps that of the directory row that names
      // this segment.
      this.#assertWritable()
      const segment = writer.number
      const offset = writer.end
      addRecordChecksums(bytes, segmentSeed(this.#storageId, segment))
      await writer.write(bytes)
      this.#lastRecord = number
      this.#lastSegment = segment
      const beginsBeforeLastPage = bytes.length > writer.end % PAGE_BYTES
      if (offset === 0 || beginsBeforeLastPage) this.#tailStart = offset
      this.#tailEnd = writer.end
      this.#records += 1
      if (writer.end > this.#segmentBytes) this.#sizes.set(segment, writer.end)
      if (writer.end > this.#segmentBytes / 2) this.#prepareNextSegment()
      return { number, segment, offset, byteLength: bytes.length, bytes }
    } catch (error) {
      // A failed append is not retried: it is unknown what reached the disk, and after a failed
      // sync a second one may succeed without writing.
      throw this.#sequencer.fail(error)
    }
  }

  #assertWritable(): void {
    const { failed } = this.#sequencer
    if (failed !== undefined) throw failed
    if (this.#damage) throw this.#damage
  }

  /**
   * The writer of the current segment, or of the next one if the record does not fit. An empty
   * segment takes any record.
   */
  async #writerFor(byteLength: number): Promise<SegmentWriter> {
    const { segmentInUse, end, lastPage } = this.#recovered
    this.#writer ??= new SegmentWriter(segmentInUse, this.#files.open(segmentInUse), end, lastPage)
    const bytesMax = this.#segmentBytes * (this.#isPreparing ? SEGMENT_GROWTH_MAX : 1)
    const fits = this.#writer.end + byteLength <= bytesMax
    if (this.#writer.end === 0 || (fits && this.#writer.number !== this.#endedSegment)) {
      return this.#writer
    }
    const number = await this.#takeNextSegment()
    const file = this.#files.open(number)
    this.#writer.close()
    this.#writer = new SegmentWriter(number, file, 0, new Uint8Array(0))
    return this.#writer
  }

  async #takeNextSegment(): Promise<number> {
    const next = this.#nextSegment ?? this.#createNextSegment()
    this.#nextSegment = undefined
    try {
      return await next
    } catch (error) {
      if (!mayHavePassed(error)) throw error
      return await this.#createNextSegment()
    }
  }

  #prepareNextSegment(): void {
    if (this.#nextSegment !== undefined) return
    this.#nextSegment = this.#createNextSegment()
    this.#isPreparing = true
    // An error is handled by #takeNextSegment.
    const onSettled = (): void => void (this.#isPreparing = false)
    this.#nextSegment.then(onSettled, onSettled)
  }

  async #createNextSegment(): Promise<number> {
    const number = this.#currentSegment + 1
    if (number <= this.#range.last) return number
    const reuse = this.#reusableFiles.pop()
    await this.#disk.run('untimed', () => this.#files.create(number, this.#segmentBytes, reuse))
    this.#sizes.set(number, this.#segmentBytes)
    this.#range = { ...this.#range, last: number }
    await this.#saveRange()
    return number
  }

  /** Reads the record at `location`. Throws STORAGE_DAMAGED if it does not match its checksum. */
  readSync(location: RecordLocation): Uint8Array {
    if (this.#closed) throw closed()
    const { segment, offset, byteLength } = location
    const what = describeRecord(location)
    let bytes: Uint8Array
    try {
      bytes = this.#fileToRead(segment).readSync(offset, byteLength)
    } catch (error) {
      throw readFailed(what, error)
    }
    const record = recordAt(bytes, 0, segmentSeed(this.#storageId, segment), 0)
    if (record?.length !== byteLength) {
      throw corrupted(what, 'checksum mismatch')
    }
    return record
  }

  /**
   * Releases all segments before `segment`. That must be at most `lastSegment`, because recovery
   * needs the last record to continue the numbering.
   */
  async trim(segment: number): Promise<void> {
    const trim = this.#trim(segment)
    this.#lastTrim = Promise.allSettled([this.#lastTrim, trim])
    await trim
  }

  async #trim(segment: number): Promise<void> {
    if (this.#closed) throw closed()
    const { first } = this.#range
    if (segment <= first) return
    this.#range = { ...this.#range, first: segment }
    await this.#saveRange()
    // Until the next trim, the journal needs about as many new files as this one releases. If it
    // kept more, one late checkpoint would enlarge it for good.
    const reusableMax = Math.min(segment - first, REUSABLE_FILES_MAX)
    for (let number = first; number < segment; number++) {
      if (this.#reader?.segment === number) this.#closeReader()
      this.#release(number, reusableMax)
    }
    await this.#removeObsoleteFiles()
  }

  /**
   * Replaces a damaged journal, whose entries are no longer needed, with a new segment that contains
   * one record. The switch is atomic: it takes effect with the write of the directory row.
   */
  async replace(fields: Omit<RecordFields, 'number' | 'levelWrite'>): Promise<void> {
    const old = (await this.#disk.run('read', () => this.#files.list())).map(({ number }) => number)
    const segment = Math.max(this.#range.last, ...old) + 1
    await this.#disk.run('write', () => this.#files.create(segment, 0))
    this.#writer = new SegmentWriter(segment, this.#files.open(segment), 0, new Uint8Array(0))
    this.#range = { first: segment, last: segment }
    this.#damage = undefined
    await this.append(fields)
    await this.#saveRange()
    this.#closeReader()
    this.#reusableFiles.length = 0
    for (const number of old) this.#release(number, 0)
    await this.#removeObsoleteFiles()
  }

  async #removeObsoleteFiles(): Promise<void> {
    for (const number of this.#obsoleteFiles.splice(0))
      await this.#disk.run('write', () => this.#files.remove(number))
  }

  /**
   * Excludes from reuse every file that exists or is being created, because a reused file keeps old
   * records at its end. A purge calls this. Resolves with the number of the first segment that will
   * have no old records.
   */
  retireFiles(): Promise<number> {
    return this.#betweenAppends(() => {
      this.#obsoleteFiles.push(...this.#reusableFiles.splice(0))
      const prepared = this.#currentSegment + (this.#nextSegment ? 1 : 0)
      return (this.#firstReusable = Math.max(this.#range.last, prepared) + 1)
    })
  }

  /**
   * Makes the next record begin a new segment. The new segment is created first, so that no append
   * has to wait for it.
   */
  async endSegment(): Promise<void> {
    const { current, next } = await this.#betweenAppends(() => {
      this.#prepareNextSegment()
      return { current: this.#currentSegment, next: this.#nextSegment }
    })
    try {
      await next
    } catch (error) {
      if (mayHavePassed(error) && this.#nextSegment === next) this.#nextSegment = undefined
      throw error
    }
    this.#endedSegment = current
  }

  /**
   * Removes the files that were released. Resolves with true if no file before `segment` is left.
   */
  async removeFilesBefore(segment: number): Promise<boolean> {
    if (this.#closed) throw closed()
    const removed = this.#lastTrim.then(async () => {
      await this.#removeObsoleteFiles()
      const files = await this.#disk.run('read', () => this.#files.list())
      return files.every(({ number }) => number >= segment)
    })
    this.#lastTrim = Promise.allSettled([removed])
    return await removed
  }

  get #currentSegment(): number {
    return this.#writer?.number ?? this.#lastSegment
  }

  /**
   * Runs `step` while no append is running. During an append, the next segment may be taken but not
   * yet the current one, so `step` would miss it.
   */
  #betweenAppends<T>(step: () => T): Promise<T> {
    const result = this.#lastAppend.then(() => {
      this.#assertWritable()
      if (this.#closed) throw closed()
      return step()
    })
    this.#lastAppend = result.catch(() => undefined)
    return result
  }

  /** Marks a file for reuse, or for removal by the next trim. */
  #release(number: number, reusableMax: number): void {
    const isWhole = this.#sizes.get(number) === this.#segmentBytes
    const isReusable =
      isWhole && number >= this.#firstReusable && this.#reusableFiles.length < reusableMax
    this.#sizes.delete(number)
    if (isReusable) this.#reusableFiles.push(number)
    else this.#obsoleteFiles.push(number)
  }

  /** Rejects new records, and waits for those in progress. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#lastAppend
    await this.#lastTrim
    await this.#nextSegment?.catch(() => undefined)
    this.#writer?.close()
    this.#closeReader()
    // The caller may move or delete the directory next, which Windows refuses while a file is open.
    await this.#files.whenClosed()
  }

  #fileToRead(segment: number): JournalFile {
    if (this.#reader?.segment === segment) return this.#reader.file
    this.#closeReader()
    const file = this.#files.open(segment)
    this.#reader = { segment, file }
    return file
  }

  #closeReader(): void {
    this.#reader?.file.close()
    this.#reader = undefined
  }
}

/**
 * Whether creating a segment gets another attempt, because space or descriptors may be free again.
 * Other errors are not retried, because a failed sync could then seem to succeed.
 */
function mayHavePassed(error: unknown): boolean {
  return isDiskFull(error) || isDescriptorShortage(error)
}

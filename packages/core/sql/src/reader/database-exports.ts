import {
  ClosedError,
  type PageStore,
  type PinnedVersion,
  setRollbackMode,
} from '@quorumlite/sqlite'
import {
  EXPORT_CHUNK_BYTES_MAX,
  PAGE_BYTES,
  QuorumliteError,
  errorToFailure,
  scrubPages,
} from '@quorumlite/wire'
import { isUnreadable, readError } from '../execution/errors.ts'
import type { MemoryReclaimer } from '../execution/heap-usage.ts'
import { transferable } from '../execution/result-encoding.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { OpenSnapshot, ReadServices } from './snapshot-registry.ts'

const CHUNK_PAGES = EXPORT_CHUNK_BYTES_MAX / PAGE_BYTES
/** The number of pages that one time slice reads ahead. */
const SLICE_PAGES = 256
/** After this many time slices without a page, an empty chunk shows the client that there is progress. */
const SILENT_SLICES_MAX = 16

interface RunningExport extends OpenSnapshot {
  /** The time of the last chunk, so that an export only becomes too old if it makes no progress. */
  openedAtMs: number
  readonly requestId: number
  readonly pin: PinnedVersion
  /** The log index of the pinned version. */
  readonly index: number
  readonly pages: Iterator<Uint8Array | undefined, void>
  /** The size of the file, which can grow until its first page is sent. */
  pageCount: number
  nextPgno: number
  silentSlices: number
  /** The number of chunks that may be sent before the client grants more. */
  credit: number
}

/**
 * Sends databases as SQLite files, without deleted rows. An export reads one pinned version and
 * blocks no other request. It ends, as any snapshot, when the old pages that it keeps take too much
 * memory.
 */
export class DatabaseExports {
  readonly #services: ReadServices
  readonly #memory: MemoryReclaimer
  readonly #report: SendReport
  readonly #running = new Map<number, RunningExport>()

  constructor(services: ReadServices, memory: MemoryReclaimer, report: SendReport) {
    this.#services = services
    this.#memory = memory
    this.#report = report
  }

  start(requestId: number, store: PageStore, credit: number): void {
    const pin = this.#memory.retry(() => store.pin())
    const running: RunningExport = {
      requestId,
      stores: [store],
      pin,
      pages: scrubPages(
        pin.pageCount,
        (pgno) => readVerified(pin, pgno),
        (plan) => (running.pageCount = plan.pageCount),
      ),
      pageCount: pin.pageCount,
      silentSlices: 0,
      index: this.#services.versions.index,
      openedAtMs: this.#services.scheduler.clock.nowMs(),
      ageLimit: 'exportAgeMaxMs',
      nextPgno: 1,
      credit,
      evict: (why) => this.#refuse(running, why),
    }
    this.#running.set(requestId, running)
    this.#services.snapshots.add(running)
    this.#sendChunk(running)
  }

  /** Allows an export to send `count` more chunks. */
  grantCredit(requestId: number, count: number): void {
    const running = this.#running.get(requestId)
    if (!running) return
    const wasBlocked = running.credit <= 0
    running.credit += count
    if (wasBlocked && running.credit > 0) this.#sendLater(running)
  }

  cancel(requestId: number): void {
    const running = this.#running.get(requestId)
    if (running) this.#refuse(running, new QuorumliteError('ABORTED', 'the export was canceled'))
  }

  /** Sends one chunk in each time slice, so that commands and queries run in between. */
  #sendLater(running: RunningExport): void {
    this.#services.scheduler.defer(() => {
      if (this.#running.get(running.requestId) === running) this.#sendChunk(running)
    })
  }

  #sendChunk(running: RunningExport): void {
    const { requestId, index } = running
    let data: Uint8Array
    try {
      data = readChunk(running)
    } catch (error) {
      if (isUnreadable(error)) return this.#refuse(running, readError(error))
      if (!(error instanceof ClosedError)) throw error
      return this.#refuse(running, new QuorumliteError('SNAPSHOT_TOO_OLD', error.message))
    }
    const { pageCount } = running
    running.nextPgno += data.length / PAGE_BYTES
    running.openedAtMs = this.#services.scheduler.clock.nowMs()
    const last = running.nextPgno > pageCount
    if (data.length === 0 && !last && ++running.silentSlices < SILENT_SLICES_MAX)
      return this.#sendLater(running)
    running.silentSlices = 0
    running.credit--
    this.#report(
      { kind: 'exportChunk', requestId, index, pageCount, data, last },
      transferable(data),
    )
    if (last) this.#end(running)
    else if (running.credit > 0) this.#sendLater(running)
  }

  #refuse(running: RunningExport, why: QuorumliteError): void {
    this.#end(running)
    const failure = errorToFailure(why)
    this.#report({ kind: 'refused', requestId: running.requestId, failure })
  }

  #end(running: RunningExport): void {
    this.#running.delete(running.requestId)
    this.#services.snapshots.remove(running)
    running.pin.release()
  }
}

/**
 * Returns the next pages of the file: fewer than a full chunk, or none, if many had to be read
 * ahead. The file is set to rollback-journal mode, so that it can be opened on a read-only medium.
 */
function readChunk({ pages, pageCount, nextPgno }: RunningExport): Uint8Array {
  const data = new Uint8Array(Math.min(CHUNK_PAGES, pageCount - nextPgno + 1) * PAGE_BYTES)
  let bytes = 0
  for (let readAhead = 0; bytes < data.length && readAhead < SLICE_PAGES;) {
    const page = pages.next().value
    if (page) {
      data.set(page, bytes)
      bytes += PAGE_BYTES
    } else readAhead++
  }
  if (nextPgno === 1 && bytes > 0) setRollbackMode(data)
  return bytes < data.length ? data.slice(0, bytes) : data
}

function readVerified(pin: PinnedVersion, pgno: number): Uint8Array | undefined {
  if (pin.verify(pgno, 1).corrupt.length > 0)
    throw new QuorumliteError('DIVERGED', `page ${pgno} does not match its hash`)
  return pin.page(pgno)
}

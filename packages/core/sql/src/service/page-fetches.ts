import type { PinnedVersion } from '@quorumlite/sqlite'
import { type FetchedPages, PAGE_BYTES } from '@quorumlite/wire'
import type { Databases } from '../databases/databases.ts'
import { diverged, failure, isUnreadable } from '../execution/errors.ts'
import { unchangedPages } from '../execution/recent-commits.ts'
import { transferable } from '../execution/result-encoding.ts'
import type { FetchPagesCommand } from '../protocol/request-messages.ts'
import type { WriterServices } from '../writer/writer-services.ts'

/** After a fetch that takes longer than this, a token's next fetch waits for the same time. */
const SLOW_FETCH_MS = 1

/**
 * Serves pages to the page caches of drivers. A fetch reads at most one page from disk, and each
 * principal gets one fetch per time slice, so that fetches cannot stall other requests.
 */
export class PageFetches {
  readonly #services: WriterServices
  readonly #databases: Databases
  /** The waiting fetches of each principal that has just been served. */
  readonly #queues = new Map<number, FetchPagesCommand[]>()

  constructor(services: WriterServices, databases: Databases) {
    this.#services = services
    this.#databases = databases
  }

  add(command: FetchPagesCommand): void {
    const { principal = 0 } = command
    const queue = this.#queues.get(principal)
    if (queue) return void queue.push(command)
    this.#queues.set(principal, [command])
    this.#serveNext(principal)
  }

  #serveNext(principal: number): void {
    const command = this.#queues.get(principal)?.shift()
    if (!command) return void this.#queues.delete(principal)
    const { scheduler, running } = this.#services
    const startedMs = scheduler.clock.nowMs()
    try {
      this.#serve(command)
    } finally {
      const tookMs = scheduler.clock.nowMs() - startedMs
      running.addTime(command.database, principal, tookMs)
      const next = (): void => this.#serveNext(principal)
      if (principal && tookMs > SLOW_FETCH_MS) scheduler.setTimer(tookMs, next)
      else scheduler.defer(next)
    }
  }

  #serve(command: FetchPagesCommand): void {
    const { report, memory } = this.#services
    const { requestId, database } = command
    const store = this.#databases.use(database)?.store
    if (!store) {
      const why = failure('DATABASE_NOT_FOUND', `database ${database} does not exist on this node`)
      return report({ kind: 'refused', requestId, failure: why })
    }
    using pin = memory.retry(() => store.pin())
    const pages = this.#read(pin, command)
    report({ kind: 'fetchedPages', requestId, pages }, transferable(pages.data))
  }

  #read(pin: PinnedVersion, command: FetchPagesCommand): FetchedPages {
    const { database, checksum, missed, prefetched } = command
    const later = this.#services.recentCommits.between(database, checksum, pin.checksum)
    const existing = [missed, ...prefetched].filter((pgno) => pgno >= 1 && pgno <= pin.pageCount)
    const wanted = unchangedPages(existing, later ?? [])
    const data = new Uint8Array(wanted.size * PAGE_BYTES)
    const pageNumbers: number[] = []
    for (const pgno of wanted) {
      const { corrupt, hash } = pin.verify(pgno, 1)
      if (corrupt.length > 0) throw diverged(database, `page ${pgno} does not match its hash`)
      const isInMemory = hash !== 0n
      if (!isInMemory && pgno !== missed) continue
      try {
        // A hole reads as zeros.
        data.set(pin.page(pgno) ?? [], pageNumbers.length * PAGE_BYTES)
        pageNumbers.push(pgno)
      } catch (error) {
        // The statement moves to the leader, which reports the damage if it has the same problem.
        if (!isUnreadable(error)) throw error
      }
    }
    const used = data.subarray(0, pageNumbers.length * PAGE_BYTES)
    return { checksum: later ? checksum : pin.checksum, pageNumbers, data: used }
  }
}

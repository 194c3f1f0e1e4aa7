import type { ConnectOptions } from '@quorumlite/client'
import { createPageCache } from '@quorumlite/node'
import {
  type CacheUpdate,
  type FetchedPages,
  type FetchPages,
  isSlowPath,
  PAGE_BYTES,
  type PageCache,
} from '@quorumlite/wire'

/** Records what the page cache of a client does, and lets a test change what it receives. */
export class ObservedPageCache {
  /** The options for the client. */
  readonly options: Pick<ConnectOptions, 'pageCacheBytes' | 'createPageCache'>
  /** Where each transaction has run. */
  readonly paths: string[] = []
  /** The page of each request that a miss has caused. */
  readonly missed: number[] = []
  readonly updates: CacheUpdate[] = []
  fetchedPages = 0
  /** Replaces the node on the client's machine. */
  localNode: FetchPages | undefined
  onUpdate = (update: CacheUpdate): CacheUpdate => update
  onFetched = (pages: FetchedPages): FetchedPages | undefined => pages
  onMiss = (): void => undefined
  onMismatch = (_sql: string): void => undefined

  constructor(pages: number) {
    this.options = {
      pageCacheBytes: pages * PAGE_BYTES,
      createPageCache: (...given) => this.#observe(createPageCache(...given)),
    }
  }

  /** Forgets what has been recorded. */
  reset(): void {
    this.paths.length = this.missed.length = this.updates.length = this.fetchedPages = 0
  }

  #observe(cache: PageCache): PageCache {
    const beginWriting = cache.beginWriting.bind(cache)
    const countTransaction = cache.countTransaction.bind(cache)
    cache.countTransaction = (path) => {
      this.paths.push(path)
      countTransaction(path)
    }
    cache.beginWriting = (database, grant, { local = this.localNode, leader }) => {
      const cacheUpdate = grant.cacheUpdate && this.onUpdate(grant.cacheUpdate)
      if (cacheUpdate) this.updates.push(cacheUpdate)
      const origins = { local: local && this.#fetching(local), leader: this.#fetching(leader) }
      const writer = beginWriting(database, { ...grant, cacheUpdate }, origins)
      if (isSlowPath(writer)) return writer
      const avoid = writer.avoid.bind(writer)
      writer.avoid = (sql) => {
        this.onMismatch(sql)
        avoid(sql)
      }
      return writer
    }
    return cache
  }

  #fetching(fetch: FetchPages): FetchPages {
    return async (request) => {
      if (request.missed) {
        this.missed.push(request.missed)
        this.onMiss()
      }
      const pages = await fetch(request)
      this.fetchedPages += pages?.pageNumbers.length ?? 0
      return pages && this.onFetched(pages)
    }
  }
}

import { LRUCache } from 'lru-cache'
import type { TableQuery } from '../../sql/table-query.ts'
import type { TableRow } from '../../sql/table-row.ts'

const BLOCK_ROWS = 100
const BLOCKS_MAX = 50

/**
 * Caches the rows of a query around those that are visible, in blocks. It sends only one request
 * for rows at a time, so that dragging the scroll bar over a large table does not queue up scans on
 * the node.
 */
export class RowCache {
  error: Error | undefined
  /** The number of rows of the query. Undefined until they are counted. */
  total: number | undefined
  readonly #query: TableQuery
  readonly #onChange: () => void
  readonly #abort = new AbortController()
  /** The loaded rows by block number. */
  readonly #blocks = new LRUCache<number, readonly TableRow[]>({ max: BLOCKS_MAX })
  /**
   * The blocks of the previous cache for the same query. They are shown until this cache has loaded
   * those rows again.
   */
  readonly #earlier: LRUCache<number, readonly TableRow[]> | undefined
  #wanted = [0]
  #isLoading = false
  #isCounted = false
  #rowsSeen = 0

  constructor(query: TableQuery, onChange: () => void, earlier?: RowCache) {
    this.#earlier = earlier && earlier.#query === query ? earlier.#blocks : undefined
    this.#query = query
    this.#onChange = onChange
  }

  /** The number of rows, as far as it is known so far. */
  get length(): number {
    return this.total ?? this.#rowsSeen
  }

  /** Whether the rows are counted and no request for rows is running. */
  get isLoaded(): boolean {
    return this.#isCounted && !this.#isLoading
  }

  at(index: number): TableRow | undefined {
    const block = Math.floor(index / BLOCK_ROWS)
    return (this.#blocks.get(block) ?? this.#earlier?.get(block))?.[index % BLOCK_ROWS]
  }

  /** Starts to load and count the rows. Returns a function that stops both. */
  start(): () => void {
    void this.#load()
    void this.#attempt(async (signal) => {
      const counted = await this.#query.count(signal)
      this.total = Math.min(counted, this.total ?? counted)
      this.#isCounted = true
    })
    return () => this.#abort.abort()
  }

  /** Loads the rows from `first` to `last`, and then half a block on each side of them. */
  want(first: number, last: number): void {
    const near = [first, (first + last) / 2, last, last + BLOCK_ROWS / 2, first - BLOCK_ROWS / 2]
    this.#wanted = near.map((row) => Math.max(0, Math.floor(row / BLOCK_ROWS)))
    void this.#load()
  }

  async #load(): Promise<void> {
    const isMissing = (block: number): boolean =>
      !this.#blocks.has(block) && block * BLOCK_ROWS < (this.total ?? Infinity)
    const block = this.#wanted.find(isMissing)
    if (block === undefined || this.#isLoading) return
    this.#isLoading = true
    const isLoaded = await this.#attempt(async (signal) => {
      const rows = await this.#query.rows(block * BLOCK_ROWS, BLOCK_ROWS, signal)
      this.#blocks.set(block, rows)
      const end = block * BLOCK_ROWS + rows.length
      this.#rowsSeen = Math.max(this.#rowsSeen, end)
      // Rows may have been deleted since they were counted.
      if (rows.length < BLOCK_ROWS) this.total = Math.min(end, this.total ?? end)
    })
    this.#isLoading = false
    if (isLoaded) void this.#load()
  }

  async #attempt(work: (signal: AbortSignal) => Promise<void>): Promise<boolean> {
    const { signal } = this.#abort
    const error = await work(signal).catch((cause: unknown) => cause as Error)
    if (signal.aborted) return false
    if (error) this.error = error
    this.#onChange()
    return !error
  }
}

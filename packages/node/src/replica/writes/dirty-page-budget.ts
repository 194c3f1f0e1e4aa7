import type { SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'

export interface CheckpointCount {
  readonly metrics: { readonly checkpoints: number }
}

/** Of the page memory. Twice this fits between a checkpoint that is due and the level at which all writers wait. */
const BUDGET_RATIO = 1 / 10

/**
 * Holds drafts to the pace of this leader's checkpoints, since a leader never pauses applying. They
 * continue while one is written, but leave the rest of the memory to the writes of other databases.
 */
export class DirtyPageBudget {
  readonly #checkpointer: CheckpointCount
  readonly #pagesMax: number
  #level = 'low'
  /** Pages since a checkpoint became due, or since the one with this number ended. */
  #spent = { checkpoints: 0, pages: 0 }

  constructor(sql: SqlClient, checkpointer: CheckpointCount, limits: NodeLimits) {
    this.#checkpointer = checkpointer
    const bytes = Math.min(limits.pageMemoryBytes, limits.memoryBytesMax)
    this.#pagesMax = (bytes * BUDGET_RATIO) / PAGE_BYTES
    sql.on('dirtyPages', ({ level }) => (this.#level = level))
  }

  get hasRoom(): boolean {
    return this.#level !== 'full' && this.#pages < this.#pagesMax
  }

  spend(pages: number): void {
    const { checkpoints } = this.#checkpointer.metrics
    this.#spent = { checkpoints, pages: this.#level === 'low' ? 0 : this.#pages + pages }
  }

  get #pages(): number {
    const { checkpoints, pages } = this.#spent
    return this.#level !== 'low' && checkpoints === this.#checkpointer.metrics.checkpoints
      ? pages
      : 0
  }
}

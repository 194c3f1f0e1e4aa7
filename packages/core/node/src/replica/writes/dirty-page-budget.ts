import type { SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'

export interface CheckpointCount {
  readonly metrics: { readonly checkpoints: number }
}

/**
 * The budget as a share of the page memory. Twice this share fits between the level of dirty pages
 * at which a checkpoint is due and the level at which all writers wait.
 */
const BUDGET_RATIO = 1 / 10

/**
 * Limits drafts to the pace of this leader's checkpoints, which is needed because a leader never
 * pauses applying entries. Drafts continue while a checkpoint is written, but only within a budget
 * of pages, which leaves the rest of the memory to the writes of other databases.
 */
export class DirtyPageBudget {
  readonly #checkpointer: CheckpointCount
  readonly #pagesMax: number
  #level = 'low'
  /**
   * The pages that drafts have written since a checkpoint became due or the last one ended.
   * `checkpoints` is the number of finished checkpoints at the time of counting.
   */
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

import type { AddedKeys, EngineBase, Footprint } from '@quorumlite/sqlite'

/** A transaction with more items than this counts as having read and written anything. */
const ITEMS_MAX = 256 * 1024

/** The footprint of work that was not recorded. It may have changed anything, even the schema. */
export const UNKNOWN_FOOTPRINT: Footprint = {
  reads: undefined,
  writes: undefined,
  generated: [],
  keys: undefined,
  isOvertaken: false,
  changesSchema: true,
}

/** Joins the footprints of the statements of one transaction. */
export class TransactionFootprint {
  readonly #parts: Footprint[] = []
  #itemCount = 0

  /** Calls `run`, and adds what its statements read and write, also if it throws. */
  record<T>(
    engine: Pick<EngineBase, 'beginFootprint' | 'endFootprint' | 'closed'>,
    run: () => T,
  ): T {
    engine.beginFootprint()
    try {
      return run()
    } finally {
      this.add(engine.closed ? UNKNOWN_FOOTPRINT : engine.endFootprint())
    }
  }

  add(part: Footprint): void {
    this.#itemCount += (part.reads?.length ?? 0) + (part.writes?.length ?? 0)
    const isFull = this.#itemCount > ITEMS_MAX
    this.#parts.push(isFull ? { ...part, reads: undefined, writes: undefined } : part)
  }

  join(): Footprint {
    const parts = this.#parts
    if (parts.length === 1) return parts[0]!
    return {
      reads: union(parts.map(({ reads }) => reads)),
      writes: union(parts.map(({ writes }) => writes)),
      generated: union(parts.map(({ generated }) => generated))!,
      keys: joinKeys(parts),
      isOvertaken: parts.some(({ isOvertaken }) => isOvertaken),
      changesSchema: parts.some(({ changesSchema }) => changesSchema),
    }
  }
}

function union(lists: readonly (readonly number[] | undefined)[]): number[] | undefined {
  const all = new Set<number>()
  for (const items of lists) {
    if (!items) return undefined
    for (const item of items) all.add(item)
  }
  return [...all]
}

function joinKeys(parts: readonly Footprint[]): AddedKeys[] | undefined {
  const byTable = new Map<number, AddedKeys>()
  for (const { keys } of parts) {
    if (!keys) return undefined
    for (const later of keys) {
      const earlier = byTable.get(later.root)
      byTable.set(later.root, earlier ? followedBy(earlier, later) : later)
    }
  }
  return [...byTable.values()]
}

function followedBy(earlier: AddedKeys, later: AddedKeys): AddedKeys {
  const descends = later.isOvertaken && later.lowest < earlier.highest
  return {
    root: earlier.root,
    lowest: later.lowest < earlier.lowest ? later.lowest : earlier.lowest,
    highest: later.highest > earlier.highest ? later.highest : earlier.highest,
    isGenerated: earlier.isGenerated || later.isGenerated,
    isOvertaken: earlier.isOvertaken || later.isOvertaken,
    isDescending: earlier.isDescending || later.isDescending || descends,
  }
}

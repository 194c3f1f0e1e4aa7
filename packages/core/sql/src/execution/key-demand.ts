/** A transaction reserves up to this many keys more than it needs, for its later statements. */
const HEADROOM_MAX = 31
/** The headroom of a table is halved after this many transactions in a row have not needed it. */
const UNNEEDED_HEADROOM_MAX = 256
/** A companion is forgotten after this many transactions in a row have not used it. */
const UNNEEDED_COMPANION_MAX = 16
const COMPANIONS_MAX = 15
const TABLES_MAX = 1_024

interface TableDemand {
  headroom: number
  unneeded: number
  /** For each companion, the number of transactions since it was last used. */
  readonly companions: Map<string, number>
}

/**
 * Tells from the earlier transactions of a database which keys a transaction should reserve with its
 * first one. Two transactions whose keys interleave, in one table or across tables, have no serial
 * order. Too few keys therefore cause conflicts, and too many leave gaps.
 */
export class KeyDemand {
  readonly #byTable = new Map<string, TableDemand>()

  /** The number of keys to reserve for later statements. */
  headroomOf(table: string): number {
    return this.#byTable.get(table)?.headroom ?? HEADROOM_MAX
  }

  /** The tables that transactions go on to use, if their first key is in this one. */
  companionsOf(table: string): Iterable<string> {
    return this.#byTable.get(table)?.companions.keys() ?? []
  }

  /** Notes the headroom that a transaction has used in each table, in the order of their first keys. */
  add(used: ReadonlyMap<string, number>): void {
    if (this.#byTable.size > TABLES_MAX) this.#byTable.clear()
    for (const [table, count] of used) {
      const demand = this.#demandOf(table)
      const half = demand.headroom >> 1
      demand.unneeded = count > half ? 0 : (demand.unneeded + 1) % UNNEEDED_HEADROOM_MAX
      if (count > demand.headroom) demand.headroom = HEADROOM_MAX
      else if (count <= half && demand.unneeded === 0) demand.headroom = half
    }
    const [first, ...later] = used.keys()
    if (first === undefined) return
    const { companions } = this.#demandOf(first)
    for (const [table, unneeded] of companions) {
      if (unneeded < UNNEEDED_COMPANION_MAX) companions.set(table, unneeded + 1)
      else companions.delete(table)
    }
    for (const table of later)
      if (companions.has(table) || companions.size < COMPANIONS_MAX) companions.set(table, 0)
  }

  #demandOf(table: string): TableDemand {
    const known = this.#byTable.get(table)
    const demand = known ?? { headroom: HEADROOM_MAX, unneeded: 0, companions: new Map() }
    if (!known) this.#byTable.set(table, demand)
    return demand
  }
}

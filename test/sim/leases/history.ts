// The database of the layer `leases`, and the check of its reads. There is no SQLite: the database
// has two tables, and a view that changes of the schema point at one of them. A read is stale if its
// state lacks an entry that concerns it, and that somebody had seen before the read began.

import type { Entry } from '@quorumlite/raft'
import { decodeEntryPayload, encodeEntryPayload, type EntryPayload } from '@quorumlite/wire'

export const DATABASE = 1

export const QUERIES = {
  view: 'select * from the_view',
  /** Stands for a query whose tables cannot be determined. */
  anyTable: 'select * from dbstat',
  barrier: 'select 1',
} as const
export type Query = keyof typeof QUERIES

type Table = 'a' | 'b'

interface Change {
  readonly body: object
  /** The table that the entry writes, or `all` if it may change anything. */
  readonly writes?: Table | 'all'
  readonly viewTable?: Table
}

const commit = (tables: string | undefined, pages = new Uint8Array(1)): object => ({
  database: DATABASE,
  pages,
  tables,
})

const CHANGES = {
  'write a': { body: { kind: 'commit', value: commit('A\0') }, writes: 'a' },
  'write b': {
    body: { kind: 'groupCommit', value: { commit: commit('b\0'), others: [] } },
    writes: 'b',
  },
  'view of a': {
    body: { kind: 'commit', value: commit(undefined) },
    writes: 'all',
    viewTable: 'a',
  },
  'view of b': {
    body: { kind: 'commit', value: commit(undefined) },
    writes: 'all',
    viewTable: 'b',
  },
  'draft with a view of a': {
    body: { kind: 'adoptDraft', value: {} },
    writes: 'all',
    viewTable: 'a',
  },
  'draft with a view of b': {
    body: { kind: 'adoptDraft', value: {} },
    writes: 'all',
    viewTable: 'b',
  },
  drop: { body: { kind: 'dropDatabase', value: {} }, writes: 'all' },
  'commit without pages': { body: { kind: 'commit', value: commit(undefined, new Uint8Array(0)) } },
  session: { body: { kind: 'closeSession', value: {} } },
} satisfies Record<string, Change>
export type ChangeName = keyof typeof CHANGES
export const CHANGE_NAMES = Object.keys(CHANGES) as readonly ChangeName[]

/** The data of an entry. Its log clock says which change it is. */
export function encodeChange(name: ChangeName): Uint8Array {
  const payload = { logClockMs: CHANGE_NAMES.indexOf(name), body: CHANGES[name].body }
  return encodeEntryPayload(payload as EntryPayload)
}

export class History {
  readonly violations: string[] = []
  /** The highest index whose effect has been visible outside a node. */
  seenIndex = 0
  readonly #changes: (Change | undefined)[] = []
  readonly #terms: number[] = []
  /** The table of the view after each entry. */
  readonly #viewTables: Table[] = []

  /** An applied entry counts as seen: the leader answers its write, and any node streams it. */
  onApplied({ index, term, type, data }: Entry): void {
    if ((this.#terms[index] ??= term) !== term) this.violations.push(`the logs differ at ${index}`)
    if (index <= this.seenIndex) return
    const name = type === 0 && data.length > 0 && CHANGE_NAMES[decodeEntryPayload(data).logClockMs]
    const change: Change | undefined = name ? CHANGES[name] : undefined
    this.#changes[index] = change
    this.#viewTables[index] = change?.viewTable ?? this.viewTableAt(index - 1)
    this.seenIndex = index
  }

  viewTableAt(index: number): Table {
    return this.#viewTables[index] ?? 'a'
  }

  /** Checks a read of the state at `index`. `seenIndex` is from the moment at which it began. */
  checkRead(who: string, query: Query, index: number, seenIndex: number): void {
    const table = this.viewTableAt(index)
    for (let missed = index + 1; missed <= seenIndex; missed++) {
      const writes = this.#changes[missed]?.writes
      const isConcerned = query === 'view' ? writes === table || writes === 'all' : writes
      if (query !== 'barrier' && !isConcerned) continue
      this.violations.push(`${who} read ${query} at ${index}, but ${missed} had been seen before`)
      return
    }
  }
}

import type { Entry } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { ReplicaStorage } from '@quorumlite/storage'
import type { AccessDelta, EntryPayload, TableList } from '@quorumlite/wire'
import type { Database, Draft } from '../state-machine/database-catalog.ts'
import { timeAfter } from '../state-machine/entry-time.ts'
import type { ApplyResult } from '../state-machine/apply-result.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

/** What an applied entry has changed. The pages are not included, since they are in the log. */
export interface Effect {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  /**
   * The database that the entry concerns or, for a draft, the draft's target. Only the id and the
   * name are reliable, because later entries change the other fields.
   */
  readonly owner: Database | undefined
  /**
   * The id of the database or draft that the entry has changed, or 0. `sequence` is its sequence
   * number after the entry.
   */
  readonly databaseId: number
  readonly sequence: number
  /** The tables that a commit may have written. Undefined if it may have written any. */
  readonly tables: TableList
  /** Undefined in the most common case, which is an ordinary commit in one entry. */
  readonly detail: Detail | undefined
}

export interface Detail {
  readonly kind: 'commit' | 'created' | 'copied' | 'adopted' | 'discarded' | 'dropped' | 'settings'
  /** The database or draft as it was after the entry. */
  readonly database?: Database | Draft
  /**
   * For a commit, the log indexes of its fragments. For a copy, the id of the source. For an
   * adoption, the id of the draft.
   */
  readonly others?: readonly number[]
  /** The drafts that were discarded, each with its target as `owner`. */
  readonly drafts?: readonly { readonly id: number; readonly owner: Database }[]
  /** For settings of the cluster: what has changed about principals and tokens. */
  readonly access?: () => AccessDelta
  /** Whether the entry has turned a provisional or hidden database into an ordinary one. */
  readonly confirms?: boolean
  /** True if the database was hidden from clients, both before and after the entry. */
  readonly isHidden?: boolean
  /** True if the entry has hidden the database, which has moved to another cluster. */
  readonly hasMoved?: boolean
}

type Log = Pick<ReplicaStorage, 'firstIndex' | 'lastIndex' | 'entries'>

/** Passed to `onNext` in place of a name, to wait for any entry. No database has this name. */
export const ANY_ENTRY = '(any entry)'

/** Each effect takes this many array elements: index, term, time, database id and sequence. */
const FIELDS = 5
/** After this many new effects, the history drops those whose entries have left the log. */
const TRIM_EVERY = 4_096
const NO_ACCESS_CHANGE: AccessDelta = { names: [], principals: [], tokenIds: [], tokens: [] }

/**
 * Remembers the effects of the entries that this process has applied and that the log still has,
 * for streams of commits. The entries alone are not enough: they include rejected commits, and do
 * not name the ids that they have assigned. Effects are kept in flat arrays, since one minute can
 * have several hundred thousand.
 */
export class CommitHistory {
  readonly log: Log
  readonly #state: StateMachine
  readonly #clock: Clock
  #numbers: number[] = []
  #owners: (Database | undefined)[] = []
  #tables: TableList[] = []
  /** Lets recent effects with equal lists of tables share one string. */
  readonly #recentTables = new Map<string, string>()
  readonly #details = new Map<number, Detail>()
  /** All effects after this index are known. */
  #floor = 0
  #lastIndex = -1
  #timeMs = 0
  #added = 0
  /**
   * The target of each draft that existed after the last entry, by the id of the draft. It is kept
   * to notice when a draft ends, which the result of an entry does not report.
   */
  readonly #drafts = new Map<number, Database>()
  readonly #provisional = new Set<Database>()
  #policy = ''
  #accessRevision: object | undefined
  /** The listeners of `onNext`, by the name of a database. The empty name stands for any effect. */
  readonly #listeners = new Map<string, Set<() => void>>()

  constructor(state: StateMachine, log: Log, clock: Clock) {
    this.#state = state
    this.log = log
    this.#clock = clock
    this.catchUp()
  }

  /** All effects after this index are known. */
  get floor(): number {
    this.catchUp()
    return this.#floor
  }

  /**
   * The time of the last applied entry. The state of a new or recovered cluster has no time yet, and
   * this node's clock is used instead.
   */
  get timeMs(): number {
    this.#timeMs = timeAfter(this.#timeMs, Math.floor(this.#clock.wallMs()))
    return this.#state.timeMs || this.#timeMs
  }

  /** Called before entries are applied. Resets the history if a snapshot has replaced the state. */
  catchUp(): void {
    const { appliedIndex, databases } = this.#state
    if (appliedIndex === this.#lastIndex) return
    this.#floor = this.#lastIndex = appliedIndex
    this.#numbers = []
    this.#owners = []
    this.#tables = []
    this.#details.clear()
    this.#drafts.clear()
    for (const { id, target } of databases.encodeDrafts().drafts)
      this.#drafts.set(id, databases.get(target)!)
    this.#provisional.clear()
    for (const database of databases.provisional.values()) this.#provisional.add(database)
    this.#policy = this.#describePolicy()
    this.#accessRevision = this.#state.access.revision
  }

  /** Called after each applied entry. An entry has at most one effect. */
  record(entry: Entry, payload: EntryPayload | undefined, result: ApplyResult): void {
    this.#lastIndex = entry.index
    if (this.#listeners.has(ANY_ENTRY)) this.#notify(ANY_ENTRY)
    const ended = this.#drafts.size > 0 ? this.#takeEndedDrafts() : undefined
    const confirmed = this.#provisional.size > 0 ? this.#takeConfirmed() : undefined
    const confirms = confirmed !== undefined
    const { access } = this.#state
    const changesAccess = access.revision !== this.#accessRevision
    this.#accessRevision = access.revision
    switch (result.kind) {
      case 'committed': {
        if (!result.pages) return
        const others = result.fragmented?.indexes
        const isPlain = !others && !confirms
        const detail: Detail | undefined = isPlain
          ? undefined
          : { kind: 'commit', others: others ?? [], confirms }
        return this.#add(entry, result.database, detail, this.#share(tablesOf(payload)))
      }
      case 'created':
      case 'copied': {
        const { kind, database } = result
        if (database.provisional) this.#provisional.add(database)
        if ('target' in database)
          this.#drafts.set(database.id, this.#state.databases.get((database as Draft).target)!)
        const others = kind === 'copied' ? [result.source.id] : []
        return this.#add(entry, database, { kind, database: { ...database }, others })
      }
      case 'adopted':
      case 'dropped': {
        const { kind, database } = result
        const others = kind === 'adopted' ? [result.draft.id] : []
        return this.#add(entry, database, { kind, database: { ...database }, others, confirms })
      }
      case 'placed': {
        const { changes, wasHidden } = result
        if (wasHidden === undefined) return
        const { database, isHidden } = changes[0]!
        const visibility = { confirms: wasHidden && !isHidden, hasMoved: isHidden && !wasHidden }
        const detail = { kind: 'settings', database: { ...database }, ...visibility } as const
        return this.#add(entry, database, detail)
      }
      case 'limited':
        return this.#addSettings(entry, this.#state.databases.get(result.database), false)
      default:
        if (ended?.length) return this.#add(entry, undefined, { kind: 'discarded', drafts: ended })
        if (confirmed) return this.#addSettings(entry, confirmed, true)
        if (changesAccess)
          this.#add(entry, undefined, { kind: 'settings', access: access.lastChange() })
        else if (this.#takePolicyChange(result)) this.#addSettings(entry, undefined, false)
    }
  }

  /**
   * Yields the effects after this index, in order. No entry may be applied during the iteration.
   */
  *after(index: number): Generator<Effect> {
    const numbers = this.#numbers
    for (let i = this.#countThrough(index); i < this.#owners.length; i++) {
      const at = i * FIELDS
      yield {
        index: numbers[at]!,
        term: numbers[at + 1]!,
        timeMs: numbers[at + 2]!,
        databaseId: numbers[at + 3]!,
        sequence: numbers[at + 4]!,
        owner: this.#owners[i],
        tables: this.#tables[i],
        detail: this.#details.get(numbers[at]!),
      }
    }
  }

  /**
   * Calls `listener` once, while the next effect is added. If `name` is not empty, only an effect
   * on the database with this name counts. With `ANY_ENTRY`, any applied entry counts, even one
   * without an effect. Returns a function that removes the listener.
   */
  onNext(listener: () => void, name: string = ''): () => void {
    const listeners = this.#listeners.get(name) ?? new Set()
    this.#listeners.set(name, listeners.add(listener))
    return () => {
      listeners.delete(listener)
      if (this.#listeners.get(name)?.size === 0) this.#listeners.delete(name)
    }
  }

  #addSettings(entry: Entry, database: Database | undefined, confirms: boolean): void {
    const what = database ? { database: { ...database } } : { access: () => NO_ACCESS_CHANGE }
    this.#add(entry, database, { kind: 'settings', confirms, ...what })
  }

  #add(
    { index, term }: Entry,
    database: Database | undefined,
    detail: Detail | undefined,
    tables?: TableList,
  ): void {
    const timeMs = this.#state.timeMs || this.timeMs
    this.#numbers.push(index, term, timeMs, database?.id ?? 0, database?.sequence ?? 0)
    const owner = database?.name === '' ? this.#drafts.get(database.id) : database
    this.#owners.push(owner)
    this.#tables.push(tables)
    if (database && !detail?.hasMoved && this.#state.databases.isHidden(database))
      this.#details.set(index, { kind: 'commit', ...detail, isHidden: true })
    else if (detail) this.#details.set(index, detail)
    if (++this.#added % TRIM_EVERY === 0) this.#trim()
    if (this.#listeners.size === 0) return
    this.#notify('')
    if (owner) this.#notify(owner.name)
  }

  #notify(name: string): void {
    const listeners = this.#listeners.get(name)
    this.#listeners.delete(name)
    for (const listener of listeners ?? []) listener()
  }

  #share(tables: TableList): TableList {
    if (tables === undefined) return undefined
    if (!this.#recentTables.has(tables)) this.#recentTables.set(tables, tables)
    return this.#recentTables.get(tables)
  }

  #trim(): void {
    this.#recentTables.clear()
    const through = this.log.firstIndex() - 1
    if (through <= this.#floor) return
    const count = this.#countThrough(through)
    this.#floor = through
    this.#numbers = this.#numbers.slice(count * FIELDS)
    this.#owners = this.#owners.slice(count)
    this.#tables = this.#tables.slice(count)
    for (const index of this.#details.keys()) {
      if (index > through) break
      this.#details.delete(index)
    }
  }

  #countThrough(index: number): number {
    let [low, high] = [0, this.#owners.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#numbers[middle * FIELDS]! <= index) low = middle + 1
      else high = middle
    }
    return low
  }

  #takeEndedDrafts(): Detail['drafts'] {
    const ended = [...this.#drafts].filter(([id]) => !this.#state.databases.getDraft(id))
    for (const [id] of ended) this.#drafts.delete(id)
    return ended.map(([id, owner]) => ({ id, owner }))
  }

  #takeConfirmed(): Database | undefined {
    for (const database of this.#provisional) {
      if (database.provisional && this.#state.databases.get(database.id)) continue
      this.#provisional.delete(database)
      if (!database.provisional) return database
    }
    return undefined
  }

  #takePolicyChange({ kind }: ApplyResult): boolean {
    if (kind !== 'configured') return false
    const before = this.#policy
    this.#policy = this.#describePolicy()
    return this.#policy !== before
  }

  #describePolicy(): string {
    const { voterTarget, roleSettings } = this.#state.members
    return roleSettings
      ? [voterTarget, roleSettings.standbys, roleSettings.replaceAfterMs].join()
      : ''
  }
}

function tablesOf(payload: EntryPayload | undefined): TableList {
  const body = payload?.body
  if (body?.kind === 'commit') return body.value.tables
  return body?.kind === 'groupCommit' ? body.value.commit.tables : undefined
}

import type { Entry } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { GroupStorage } from '@quorumlite/storage'
import type { EntryPayload, TableList } from '@quorumlite/wire'
import type { Database, Draft } from '../state-machine/database-catalog.ts'
import { timeAfter } from '../state-machine/entry-time.ts'
import type { ApplyResult, StateMachine } from '../state-machine/state-machine.ts'

/** What an applied entry has changed, without its pages: those are in the log. */
export interface Effect {
  readonly index: number
  readonly term: number
  readonly timeMs: number
  /** The database that it is about, or the target of its draft. Only its id and name are current. */
  readonly owner: Database | undefined
  /** Of the database or draft that got a commit. */
  readonly databaseId: number
  readonly sequence: number
  /** Those that a commit may have written. */
  readonly tables: TableList
  /** Undefined for a commit in one entry. */
  readonly detail: Detail | undefined
}

export interface Detail {
  readonly kind: 'commit' | 'created' | 'copied' | 'adopted' | 'discarded' | 'dropped' | 'settings'
  /** As it was after the entry. */
  readonly database?: Database | Draft
  /** The indexes of the fragments of a commit, the source of a copy, or the adopted draft. */
  readonly others?: readonly number[]
  /** Those that were discarded, with their targets. */
  readonly drafts?: readonly { readonly id: number; readonly owner: Database }[]
  /** A provisional database has become an ordinary one. */
  readonly confirms?: boolean
}

type Log = Pick<GroupStorage, 'firstIndex' | 'lastIndex' | 'entries'>

/** For `onNext`. No database has this name. */
export const ANY_ENTRY = '(any entry)'

/** Numbers for each effect: index, term, time, database id, sequence. */
const FIELDS = 5
/** Effects that are added between two checks of what the log has dropped. */
const TRIM_EVERY = 4_096

/**
 * The effects of the entries that this process has applied and the log still has. Entries alone
 * would not do: they include rejected commits, and do not name the ids that they have assigned.
 * Effects are kept in flat arrays, since a minute can have several hundred thousand.
 */
export class CommitHistory {
  readonly log: Log
  readonly #state: StateMachine
  readonly #clock: Clock
  #numbers: number[] = []
  #owners: (Database | undefined)[] = []
  #tables: TableList[] = []
  /** Lets equal lists of recent effects share one string. */
  readonly #recentTables = new Map<string, string>()
  readonly #details = new Map<number, Detail>()
  /** All effects after this index are known. */
  #floor = 0
  #lastIndex = -1
  #timeMs = 0
  #added = 0
  /** Those that the state had after the last entry, since an entry does not report their end. */
  readonly #drafts = new Map<number, Database>()
  readonly #provisional = new Set<Database>()
  #policy = ''
  /** By the name of a database; empty for all effects. */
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

  /** Of the last applied entry. Before cluster version 3 entries have no time, and this node's clock stands in. */
  get timeMs(): number {
    this.#timeMs = timeAfter(this.#timeMs, Math.floor(this.#clock.wallMs()))
    return this.#state.timeMs || this.#timeMs
  }

  /** Called before entries are applied. If a snapshot has replaced the state, the history begins anew. */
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
  }

  /** Called after each applied entry. An entry has at most one effect. */
  record(entry: Entry, payload: EntryPayload | undefined, result: ApplyResult): void {
    this.#lastIndex = entry.index
    if (this.#listeners.has(ANY_ENTRY)) this.#notify(ANY_ENTRY)
    const ended = this.#drafts.size > 0 ? this.#takeEndedDrafts() : undefined
    const confirmed = this.#provisional.size > 0 ? this.#takeConfirmed() : undefined
    const confirms = confirmed !== undefined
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
      case 'limited':
        return this.#addSettings(entry, this.#state.databases.get(result.database), false)
      default:
        if (ended?.length) return this.#add(entry, undefined, { kind: 'discarded', drafts: ended })
        if (confirmed) return this.#addSettings(entry, confirmed, true)
        if (payload?.body.kind === 'changeAccess' || this.#takePolicyChange(result))
          this.#addSettings(entry, undefined, false)
    }
  }

  /** The effects after this index, in order. No entry may be applied while they are read. */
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
   * Calls `listener` once, while the next effect is added: of the database with this name, if it is
   * not empty. With `ANY_ENTRY`, while the next entry is applied. Returns a function that removes it.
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
    const copy = database && { database: { ...database } }
    this.#add(entry, database, { kind: 'settings', confirms, ...copy })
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
    if (detail) this.#details.set(index, detail)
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

// Collects the keys of the rows that commits change beside a long write, and enforces its table locks.
// A key too many does no harm, because the write thread compares the versions of each row.

import { type ChangeListener, VIRTUAL_ROOT } from '@quorumlite/sqlite'
import { recordToCells } from '../row-cells.ts'
import {
  type ChangedKey,
  type ChangedKeys,
  mergeKeys,
  type TableLocks,
} from '../write-thread-messages.ts'

/** Keys are posted to the write thread in messages of about this many, which it reads when it can. */
const POSTED_KEYS = 2_000
/** A table whose rows may all have changed counts as this many keys. */
const WHOLE_TABLE_KEYS = 1_000

interface Changes {
  readonly keys: ChangedKeys
  count: number
}

export class RowJournal {
  /** The number of keys that published commits have added since `cut`. */
  backlog = 0
  /** Whether the present use of the write lock has changed a locked table. */
  hasMetLock = false
  readonly #post: (keys: ChangedKeys) => void
  readonly #keyLengths: TableLocks['keyLengths']
  #locked: ReadonlySet<number>
  #isEnforced = false
  #open: Changes = { keys: new Map(), count: 0 }
  readonly #unpublished = new Map<number, Changes>()
  #unposted: Changes = { keys: new Map(), count: 0 }
  #changedRoots = new Set<number>()

  constructor({ roots, keyLengths }: TableLocks, post: (keys: ChangedKeys) => void) {
    this.#post = post
    this.#keyLengths = keyLengths
    this.#locked = new Set(roots)
  }

  /** Whether a table that is locked now has changed since `cut`. */
  get hasChangedLockedTable(): boolean {
    return !this.#locked.isDisjointFrom(this.#changedRoots)
  }

  readonly listener: ChangeListener = (root, key) => {
    const { keys } = this.#open
    if (this.#locked.has(root)) {
      this.hasMetLock = true
      return !this.#isEnforced
    }
    const keyLength = this.#keyLengths.get(root)
    const known = keys.get(root)
    if ((keyLength === undefined && root !== VIRTUAL_ROOT) || known === 'all') return true
    if (key === undefined) {
      keys.set(root, 'all')
      this.#open.count += root === VIRTUAL_ROOT ? 0 : WHOLE_TABLE_KEYS
      return true
    }
    const set = known ?? new Set<ChangedKey>()
    if (!known) keys.set(root, set)
    this.#open.count -= set.size
    this.#open.count += set.add(typeof key === 'bigint' ? key : recordToCells(key, keyLength!)).size
    return true
  }

  /** Only call this while no transaction is open, and all commits are published. */
  lock(roots: readonly number[]): void {
    this.#locked = new Set(roots)
  }

  /**
   * Called before each use of the write lock.
   * @param isEnforced whether a change of a locked table makes the commit fail
   */
  begin(isEnforced: boolean): void {
    this.#isEnforced = isEnforced
    this.hasMetLock = false
    if (this.#open.keys.size > 0) this.#open = { keys: new Map(), count: 0 }
  }

  onCommit(speculation: number): void {
    this.#unpublished.set(speculation, this.#open)
    this.#open = { keys: new Map(), count: 0 }
  }

  onPublished(speculation: number): void {
    const changes = this.#unpublished.get(speculation)
    if (!changes) return
    this.#unpublished.delete(speculation)
    for (const root of changes.keys.keys()) this.#changedRoots.add(root)
    mergeKeys(this.#unposted.keys, changes.keys)
    this.backlog += changes.count
    if ((this.#unposted.count += changes.count) >= POSTED_KEYS) this.#flush()
  }

  /** Posts the remaining keys up to the committed version. */
  cut(): void {
    this.#flush()
    this.backlog = 0
    this.#changedRoots = new Set()
  }

  #flush(): void {
    if (this.#unposted.keys.size > 0) this.#post(this.#unposted.keys)
    this.#unposted = { keys: new Map(), count: 0 }
  }
}

import assert from 'node:assert'
import { type Failure, type NodeLimits, errorToFailure, limitExceeded } from '@quorumlite/wire'
import { diverged, failure, isOutOfMemory } from '../execution/errors.ts'
import type { MemoryReclaimer } from '../execution/heap-usage.ts'
import type { SendReport, SqlCommand } from '../protocol/messages.ts'
import { unpackPages } from '../protocol/page-batch.ts'
import type {
  PinnedDatabase,
  FailLoadCommand,
  LoadPagesCommand,
  ReserveMemoryCommand,
} from '../protocol/page-messages.ts'
import type { WriterCounters } from '../writer/database-writer.ts'
import { commitBytesOf, databaseOf, roleOf, type CommandRole } from './command-roles.ts'
import type { DatabaseFactory, LoadingStore } from './database-factory.ts'
import type { EvictedDatabase } from './database.ts'
import type { Databases } from './databases.ts'

interface Load extends LoadingStore {
  readonly number: number
  pagesLeft: number
}

/** A checkpoint pins the database when it reaches this place among the held commands. */
interface HeldPin {
  readonly kind: 'pin'
  readonly pin: number
}

/** A database without pages in memory. */
interface Absent {
  /** Undefined for a copy whose source is absent: it exists when the source has run the copy command. */
  readonly evicted: EvictedDatabase | undefined
  counters: WriterCounters
  load: Load | undefined
  /** Commands that wait for the pages, in order. */
  readonly held: (SqlCommand | HeldPin)[]
}

export interface EvictedDatabasesOptions {
  readonly databases: Databases
  readonly factory: DatabaseFactory
  readonly memory: MemoryReclaimer
  readonly limits: NodeLimits
  readonly report: SendReport
  /** Runs a command that was held. */
  readonly onReady: (command: SqlCommand) => void
}

/**
 * Databases whose pages are only on disk. The first command for one requests its pages from the
 * replica. That command and all later ones for the database wait, and then run in their order.
 * Commands for other databases do not wait.
 */
export class EvictedDatabases {
  readonly #options: EvictedDatabasesOptions
  readonly #byId = new Map<number, Absent>()
  /** Bytes of held commits. */
  #heldBytes = 0
  /** Commands that wait until `#heldBytes` is below its limit. */
  #confirmations: SqlCommand[] = []
  #loads = 0
  /** Pages that were requested and have not arrived. */
  #requestedPages = 0
  /** Databases that are loaded after the next checkpoint, when others can be evicted. */
  readonly #postponed = new Set<number>()
  /** `reserveMemory` commands that wait for the next checkpoint. */
  #reservations: ReserveMemoryCommand[] = []

  constructor(options: EvictedDatabasesOptions) {
    this.#options = options
  }

  add(database: number, evicted: EvictedDatabase): void {
    const { counters } = evicted
    this.#byId.set(database, { evicted, counters, load: undefined, held: [] })
    this.#options.report({ kind: 'databaseEvicted', database })
  }

  /** Returns true if the command is held, or was completed without the pages of its database. */
  hold(command: SqlCommand): boolean {
    if (this.#byId.size === 0) return false
    const role = roleOf(command)
    if (role === 'independent') return false
    if (role === 'confirmation') return this.#holdConfirmation(command)
    const database = databaseOf(command)
    const absent = this.#byId.get(database)
    if (!absent) return false
    if (command.kind === 'abortSpeculation') {
      this.setEpoch(database, command.epoch)
      return true
    }
    if (!isLoading(absent) && this.#runWithoutPages(command, database, absent)) return true
    if (role === 'read' && absent.held.length >= this.#options.limits.heldCommandsMax) {
      this.#refuse(command, tooMany(absent.held.length))
      return true
    }
    if (command.kind === 'copyDatabase') this.#holdCopy(command.database)
    absent.held.push(command)
    this.#heldBytes += commitBytesOf(command)
    this.#load(database, absent)
    return true
  }

  /** Answers when there is room for a commit that cannot be refused, or when none can be made. */
  reserveMemory(command: ReserveMemoryCommand): void {
    const { databases, memory, report } = this.#options
    const { requestId, database } = command
    const absent = this.#byId.get(database)
    if (absent) this.#load(database, absent)
    else {
      databases.expectCommit(database)
      memory.reserve()
    }
    if (memory.isAwaitingCheckpoint) this.#reservations.push(command)
    else report({ kind: 'memoryReserved', requestId })
  }

  onCheckpointFinished(): void {
    const postponed = [...this.#postponed]
    this.#postponed.clear()
    for (const command of this.#reservations.splice(0)) this.reserveMemory(command)
    for (const database of postponed) {
      const absent = this.#byId.get(database)
      if (absent && absent.held.length > 0) this.#load(database, absent)
    }
  }

  load(database: number): void {
    const absent = this.#byId.get(database)
    if (absent) this.#load(database, absent)
  }

  /** The pages on disk are corrupt. @throws QuorumliteError DIVERGED if they are still needed */
  failLoad({ database, load, message }: FailLoadCommand): void {
    if (this.#byId.get(database)?.load?.number === load) throw diverged(database, message)
  }

  setEpoch(database: number, epoch: number): void {
    const absent = this.#byId.get(database)
    if (absent) absent.counters = { ...absent.counters, epoch }
  }

  loadPages({ requestId, database, load, pages, last }: LoadPagesCommand): void {
    const { memory, report } = this.#options
    const absent = this.#byId.get(database)
    if (!absent || absent.load?.number !== load) {
      const why = failure('ABORTED', `the pages of database ${database} are not needed any more`)
      return report({ kind: 'refused', requestId, failure: why })
    }
    const { writer } = absent.load
    try {
      for (const { pgno, data, hash } of unpackPages(pages)) {
        memory.retry(() => writer.put(pgno, data, hash))
        absent.load.pagesLeft--
        this.#requestedPages--
      }
    } catch (error) {
      report({ kind: 'refused', requestId, failure: noMemory() })
      return this.#cancelLoad(error, database, absent)
    }
    report({ kind: 'loadedPages', requestId })
    if (last) this.#finishLoad(database, absent)
  }

  /** A copy was made. Commands may have waited for it. */
  onCopied(database: number): void {
    const absent = this.#byId.get(database)
    if (!absent) return
    this.#options.databases.get(database).writer.abort(absent.counters.epoch)
    this.#release(database, absent)
  }

  /**
   * Databases without held changes are as the last checkpoint has them, and need no pin. The others
   * are pinned when they are loaded and have run the commands held so far: `pending` counts them.
   */
  pin(pin: number): { readonly unchanged: PinnedDatabase[]; readonly pending: number } {
    const unchanged: PinnedDatabase[] = []
    let pending = 0
    for (const [database, absent] of this.#byId) {
      if (absent.evicted && !hasChanges(absent)) {
        const { version, pageCount, checksum } = absent.evicted
        unchanged.push({ database, version, pageCount, checksum, evicted: true })
      } else {
        absent.held.push({ kind: 'pin', pin })
        pending++
      }
    }
    return { unchanged, pending }
  }

  /** Refuses the held requests that `matches`. */
  withdraw(matches: (command: SqlCommand, role: CommandRole) => boolean, why: Failure): void {
    for (const { held } of this.#byId.values()) {
      for (let i = held.length - 1; i >= 0; i--) {
        const command = held[i]!
        if (command.kind === 'pin' || !('requestId' in command)) continue
        if (!matches(command, roleOf(command))) continue
        held.splice(i, 1)
        this.#refuse(command, why)
      }
    }
  }

  /** All databases are being replaced. */
  reset(why: Failure): void {
    this.withdraw(() => true, why)
    for (const command of this.#reservations.splice(0)) this.#refuse(command, why)
    this.#postponed.clear()
    for (const [database, absent] of this.#byId) {
      this.#endLoad(absent)
      this.#remove(database, absent)
      if (absent.evicted) this.#options.databases.dropEvicted(database, absent.evicted.name)
    }
    this.#heldBytes = 0
    for (const command of this.#confirmations.splice(0)) this.#refuse(command, why)
  }

  /** Completes commands for which the checkpointed state is enough. */
  #runWithoutPages(command: SqlCommand, database: number, absent: Absent): boolean {
    const { evicted } = absent
    assert(evicted, 'a copy of an absent database is loading')
    switch (command.kind) {
      case 'discardStagedCommit':
        return true
      case 'dropDatabase':
        this.#options.databases.dropEvicted(database, evicted.name)
        this.#remove(database, absent)
        return true
      default:
        return false
    }
  }

  #holdCopy(database: number): void {
    const counters = { epoch: 0, speculations: 0 }
    this.#byId.set(database, { evicted: undefined, counters, load: undefined, held: [] })
  }

  #holdConfirmation(command: SqlCommand): boolean {
    if (this.#mayConfirm) return false
    this.#confirmations.push(command)
    return true
  }

  get #mayConfirm(): boolean {
    return this.#heldBytes <= this.#options.limits.heldBytesMax
  }

  #runConfirmations(): void {
    if (!this.#mayConfirm) return
    for (const command of this.#confirmations.splice(0)) this.#options.onReady(command)
  }

  #load(database: number, absent: Absent): void {
    const { evicted } = absent
    if (isLoading(absent) || !evicted) return
    const { memory, factory, report } = this.#options
    const { pageCount } = evicted
    memory.reserve(pageCount + this.#requestedPages)
    // The checkpoint itself needs databases with held changes: they are loaded at once.
    if (memory.isAwaitingCheckpoint && !hasChanges(absent)) {
      this.#postponed.add(database)
      return
    }
    const number = ++this.#loads
    try {
      const loading = memory.retry(() => factory.beginLoad(database, evicted))
      absent.load = { number, ...loading, pagesLeft: pageCount }
      this.#requestedPages += pageCount
    } catch (error) {
      return this.#cancelLoad(error, database, absent)
    }
    report({ kind: 'pagesRequested', database, load: number, pageCount })
  }

  #finishLoad(database: number, absent: Absent): void {
    const { load, counters, evicted } = absent
    assert(load && evicted, 'the database is being loaded')
    this.#requestedPages -= load.pagesLeft
    absent.load = undefined
    this.#options.factory.finishLoad(database, { ...evicted, counters }, load)
    this.#release(database, absent)
  }

  #remove(database: number, { evicted }: Absent): void {
    this.#byId.delete(database)
    if (evicted) this.#options.report({ kind: 'evictionEnded', database })
  }

  /** Runs the held commands. The database stays in memory, also if a copy among them needs room. */
  #release(database: number, absent: Absent): void {
    this.#remove(database, absent)
    this.#options.databases.keepDuring(database, () => {
      for (const command of absent.held) {
        if (command.kind === 'pin') this.#addToPin(command.pin, database)
        else {
          this.#countReleased(command)
          this.#options.onReady(command)
        }
      }
    })
    this.#runConfirmations()
  }

  /** Called command by command: confirmations may run only after the last one. */
  #countReleased(command: SqlCommand): void {
    this.#heldBytes -= commitBytesOf(command)
  }

  #addToPin(pin: number, database: number): void {
    const { databases, memory } = this.#options
    memory.retry(() => databases.pins.add(pin, database, databases.find(database)))
  }

  /** There is no memory for the database. @throws `cause` if held changes cannot be refused */
  #cancelLoad(cause: unknown, database: number, absent: Absent): void {
    if (isOutOfMemory(cause) && this.#dropUnloaded(database, absent)) return
    if (!isOutOfMemory(cause) || hasChanges(absent)) throw cause
    this.#endLoad(absent)
    for (const command of absent.held.splice(0)) this.#refuse(command, noMemory())
  }

  /**
   * Drops a database whose drop is held, without loading it. Returns false if there is no such
   * command, or if a copy or a checkpoint needs the pages before.
   */
  #dropUnloaded(database: number, absent: Absent): boolean {
    const { evicted, held } = absent
    const drop = held.findIndex(({ kind }) => kind === 'dropDatabase')
    const isNeeded = held
      .slice(0, drop)
      .some(({ kind }) => kind === 'copyDatabase' || kind === 'pin')
    if (!evicted || drop < 0 || isNeeded) return false
    this.#endLoad(absent)
    this.#remove(database, absent)
    this.#options.databases.dropEvicted(database, evicted.name)
    for (const command of held) {
      if (command.kind === 'pin') this.#addToPin(command.pin, database)
      else {
        this.#countReleased(command)
        this.#refuse(command, noMemory())
      }
    }
    this.#runConfirmations()
    return true
  }

  /** Frees the pages that were loaded so far. */
  #endLoad(absent: Absent): void {
    if (!absent.load) return
    this.#requestedPages -= absent.load.pagesLeft
    absent.load.store[Symbol.dispose]()
    absent.load = undefined
  }

  #refuse(command: SqlCommand | HeldPin, why: Failure): void {
    if (!('requestId' in command)) return
    this.#options.report({ kind: 'refused', requestId: command.requestId, failure: why })
  }
}

function isLoading({ load, evicted }: Absent): boolean {
  return load !== undefined || evicted === undefined
}

/** Held commands will change the database, so that its pages on disk are not current. */
function hasChanges({ evicted, held }: Absent): boolean {
  return (
    evicted === undefined ||
    held.some((command) => command.kind === 'pin' || roleOf(command) === 'change')
  )
}

function tooMany(count: number): Failure {
  const message = `${count} requests wait for the database to be loaded`
  return errorToFailure(limitExceeded('TOO_MANY_REQUESTS', 'heldCommandsMax', message))
}

function noMemory(): Failure {
  return failure('MEMORY_LOW', 'there is no memory to load the database (limit memoryBytesMax)')
}

import { decodeRoot } from '@quorumlite/pages'
import type { Clock } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import type { GroupStorage } from '@quorumlite/storage'
import { StateMachine } from '../state-machine/state-machine.ts'

/** While reads use the roots of older checkpoints, the SQL worker is asked again after this time. */
const LIST_INTERVAL_MS = 2_000

/** The tables of the last checkpoint. A node that has just joined has none. */
export function readState({ checkpoint }: GroupStorage, clusterId: Uint8Array): StateMachine {
  return checkpoint
    ? StateMachine.decode(checkpoint.state)
    : new StateMachine(clusterId, new Uint8Array(0))
}

/**
 * Gives the roots of checkpoints to the SQL worker, and keeps their blocks for as long as it uses
 * them. It gets roots only by commands, which it runs in order. So its answer to `listRoots` covers
 * all that were sent before the question.
 */
export class SharedRoots {
  readonly #storage: GroupStorage
  readonly #sql: SqlClient
  readonly #clock: Clock
  /** Each stays until the answer to a later question than `asked`. */
  #retained: { readonly asked: number; readonly roots: Disposable | undefined }[] = []
  #asked = 0
  #unanswered = 0
  #nextListMs = Infinity

  constructor(storage: GroupStorage, sql: SqlClient, clock: Clock) {
    this.#storage = storage
    this.#sql = sql
    this.#clock = clock
  }

  /** Roots may be released in a moment. */
  get isListing(): boolean {
    return this.#unanswered > 0
  }

  /** Replaces the databases of the SQL worker by those of the last checkpoint, whose tables `state` has. Reads no page. */
  openDatabases({ databases, appliedIndex }: StateMachine): Promise<void> {
    const sql = this.#sql
    const pinned = this.#storage.pinCheckpoint()
    this.#retained.push({ asked: this.#asked, roots: pinned })
    sql.send({ kind: 'resetDatabases' })
    sql.send({ kind: 'beginEntry', index: appliedIndex })
    sql.send({ kind: 'setSizeLimit', database: 0, pagesMax: databases.defaultPagesMax })
    for (const { id: database, name, pageCount, checksum, pagesMax } of databases.stored()) {
      const root = pinned!.mapOf(database).encodedRoot
      sql.send({ kind: 'openDatabase', database, name, root, pageCount, checksum })
      if (pagesMax > 0) sql.send({ kind: 'setSizeLimit', database, pagesMax })
    }
    return this.#list()
  }

  /** Ends a pin. The last checkpoint has written these databases from it. */
  unpin(pin: number, written: readonly number[]): Promise<void> {
    const pinned = this.#storage.pinCheckpoint()
    this.#retained.push({ asked: this.#asked, roots: pinned })
    const roots = written.map((database) => ({
      database,
      root: pinned!.mapOf(database).encodedRoot,
    }))
    this.#sql.send({ kind: 'unpinDatabases', pin, roots })
    return this.#list()
  }

  tick(): void {
    if (this.#clock.nowMs() >= this.#nextListMs) void this.#list()
  }

  /** Never rejects. After a refusal everything stays retained: the databases are opened again, or the node ends. */
  async #list(): Promise<void> {
    const asked = ++this.#asked
    this.#nextListMs = Infinity
    this.#unanswered++
    const answer = await this.#sql.request({ kind: 'listRoots' }, 'roots').catch(() => undefined)
    this.#unanswered--
    if (!answer) return
    const released = this.#retained.filter((it) => it.asked < asked)
    this.#retained = this.#retained.filter((it) => it.asked >= asked)
    this.#retained.push({ asked, roots: this.#storage.retainRoots(answer.roots) })
    for (const { roots } of released) roots?.[Symbol.dispose]()
    if (this.#hasOld(answer.roots)) this.#nextListMs = this.#clock.nowMs() + LIST_INTERVAL_MS
  }

  #hasOld(roots: readonly Uint8Array[]): boolean {
    using pinned = this.#storage.pinCheckpoint()
    const databases = this.#storage.databasesWithPages()
    const current = new Set(databases.map((database) => pinned!.mapOf(database).root!.block))
    return roots.map(decodeRoot).some((root) => root && !current.has(root.block))
  }
}

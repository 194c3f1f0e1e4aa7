import { decodeRoot } from '@quorumlite/pages'
import type { Clock } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import type { ReplicaStorage } from '@quorumlite/storage'
import { StateMachine } from '../state-machine/state-machine.ts'

/**
 * While reads use the roots of older checkpoints, the SQL worker is asked at this interval which
 * roots it still uses.
 */
const LIST_INTERVAL_MS = 2_000

/**
 * Returns the state machine of the last checkpoint, or an empty one if the node has just joined.
 */
export function readState({ checkpoint }: ReplicaStorage, clusterId: Uint8Array): StateMachine {
  return checkpoint
    ? StateMachine.decode(checkpoint.state)
    : new StateMachine(clusterId, new Uint8Array(0))
}

/**
 * Gives the roots of checkpoints to the SQL worker, and protects their blocks from the garbage
 * collection for as long as the worker uses them. The worker gets roots only by commands, which it
 * runs in order. So its answer to `listRoots` covers all roots that were sent before that request.
 */
export class SharedRoots {
  readonly #storage: ReplicaStorage
  readonly #sql: SqlClient
  readonly #clock: Clock
  /**
   * The protected roots. `asked` is the number of `listRoots` requests at the time they were added.
   * They are released when a later request is answered.
   */
  #retained: { readonly asked: number; readonly roots: Disposable | undefined }[] = []
  #asked = 0
  #unanswered = 0
  #nextListMs = Infinity

  constructor(storage: ReplicaStorage, sql: SqlClient, clock: Clock) {
    this.#storage = storage
    this.#sql = sql
    this.#clock = clock
  }

  /** Whether a `listRoots` request is unanswered, so that roots may be released in a moment. */
  get isListing(): boolean {
    return this.#unanswered > 0
  }

  /**
   * Replaces the databases of the SQL worker by those of the last checkpoint, without reading a
   * page. The argument has to be the state of that checkpoint.
   */
  openDatabases({ databases, appliedIndex }: StateMachine): Promise<void> {
    const sql = this.#sql
    const pinned = this.#storage.pinCheckpoint()
    this.#retained.push({ asked: this.#asked, roots: pinned })
    sql.send({ kind: 'resetDatabases' })
    sql.send({ kind: 'beginEntry', index: appliedIndex })
    sql.send({ kind: 'setSizeLimit', database: 0, pagesMax: databases.defaultPagesMax })
    for (const stored of databases.stored()) {
      const { id: database, name, pageCount, checksum, pagesMax } = stored
      if (name !== '' && databases.isHidden(stored))
        sql.send({ kind: 'setHidden', database, isHidden: true })
      const root = pinned!.mapOf(database).encodedRoot
      sql.send({ kind: 'openDatabase', database, name, root, pageCount, checksum })
      if (pagesMax > 0) sql.send({ kind: 'setSizeLimit', database, pagesMax })
    }
    return this.#list()
  }

  /**
   * Releases the versions that were pinned for a checkpoint, and gives the SQL worker the new roots
   * of the databases that the checkpoint has `written`.
   */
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

  /**
   * Asks the SQL worker which roots it uses, and releases the others. Never rejects. If the worker
   * refuses, all roots stay protected: the databases are then opened again, or the node ends.
   */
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

// The official build of SQLite for WebAssembly, which has the session extension.

import initSqlite from '@sqlite.org/sqlite-wasm'
import type { ChangesetTarget } from 'quorumlite/changes'

const { capi, oo1, wasm } = await initSqlite()

/** It has the methods of `node:sqlite`. Each conflict aborts the changeset. */
export class StockSqlite implements ChangesetTarget, Disposable {
  readonly #db = new oo1.DB(':memory:')

  exec(sql: string): void {
    this.#db.exec(sql)
  }

  prepare(sql: string): { all(): unknown[] } {
    return {
      all: () => this.#db.selectObjects(sql),
    }
  }

  serialize(): Uint8Array {
    return capi.sqlite3_js_db_export(this.#db)
  }

  enableDefensive(active: boolean): void {
    const configure = capi.sqlite3_db_config.bind(capi) as (...parameters: unknown[]) => number
    this.#db.checkRc(configure(this.#db.pointer, capi.SQLITE_DBCONFIG_DEFENSIVE, Number(active), 0))
  }

  applyChangeset(changeset: Uint8Array): boolean {
    const pointer = wasm.allocFromTypedArray(new Uint8Array(changeset))
    const apply = capi.sqlite3changeset_apply as (...parameters: unknown[]) => number
    const abort = (): number => capi.SQLITE_CHANGESET_ABORT
    const code = apply(this.#db.pointer, changeset.length, pointer, 0, abort, 0)
    wasm.dealloc(pointer)
    if (code !== capi.SQLITE_ABORT) this.#db.checkRc(code)
    return code === capi.SQLITE_OK
  }

  [Symbol.dispose](): void {
    this.#db.close()
  }
}

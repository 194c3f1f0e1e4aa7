import type { Engine } from '@quorumlite/sqlite'
import type { Databases } from '../databases/databases.ts'

/**
 * Returns a check to run after each task. SQLite shares its memory with the pages, and the bug behind a trap may have changed them.
 * The check throws if a page does not match its hash, or if the trap has closed the engine.
 */
export function verifyAfterTraps(engine: Engine, databases: () => Databases): () => void {
  let traps = 0
  return () => {
    if (engine.traps === traps) return
    traps = engine.traps
    for (const [id, { store }] of databases().entries()) databases().verify(id, store.checksum)
  }
}

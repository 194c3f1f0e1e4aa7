import assert from 'node:assert'
import { type HandleSettings, NO_OPTIONS, RemoteDatabase } from '@quorumlite/client/internal'
import type { LocalDatabase } from './local/local-database.ts'
import type { EmbeddedDatabase } from './open-types.ts'

interface Entry {
  readonly handle: WeakRef<EmbeddedDatabase>
  readonly settings: HandleSettings
}

/**
 * The handles that `ql.database(name)` returns. Names may come from requests, so a handle is kept
 * only while something refers to it. Changed PRAGMA settings pass to the next handle of the name,
 * so the application cannot notice the garbage collector.
 */
export class DatabaseHandles {
  readonly #create: (name: string) => EmbeddedDatabase
  readonly #entries = new Map<string, Entry>()
  /** Keeps a handle while the node keeps its `local`, which has the open connections. */
  readonly #byLocal = new WeakMap<LocalDatabase, EmbeddedDatabase>()
  readonly #collected = new FinalizationRegistry<string>((name) => {
    const entry = this.#entries.get(name)
    if (!entry?.handle.deref() && !entry?.settings.changed.length) this.#entries.delete(name)
  })

  constructor(create: (name: string) => EmbeddedDatabase) {
    this.#create = create
  }

  get(name: string, surplus?: unknown): EmbeddedDatabase {
    NO_OPTIONS.checkSurplus('database()', surplus)
    const entry = this.#entries.get(name)
    const known = entry?.handle.deref()
    if (known) return known
    const handle = this.#create(name)
    const settings = RemoteDatabase.settingsOf(handle)
    assert(settings, 'every handle must be created by the driver')
    if (entry) settings.remember(entry.settings.changed)
    this.#entries.set(name, { handle: new WeakRef(handle), settings })
    this.#byLocal.set(handle.local, handle)
    this.#collected.register(handle, name)
    return handle
  }
}

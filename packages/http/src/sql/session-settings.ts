import { type Client, type Database, keepingForeignKeys } from '@quorumlite/client'

/** The settings of docs/pragmas.md. Only the first is on by default. */
const NAMES = ['foreign_keys', 'defer_foreign_keys', 'legacy_alter_table', 'recursive_triggers']
const DEFERRED = 1 << NAMES.indexOf('defer_foreign_keys')

/** The settings of one session. They fit into a baton, so that any gateway can continue it. */
export class SessionSettings {
  /** A bit for each setting that differs from its default. */
  bits: number

  constructor(bits: number = 0) {
    this.bits = bits
  }

  set(name: string, on: boolean): void {
    const index = NAMES.indexOf(name)
    if (index < 0) return
    this.bits = on === (index === 0) ? this.bits & ~(1 << index) : this.bits | (1 << index)
  }

  /** As in SQLite, `defer_foreign_keys` ends with a transaction. */
  endTransaction(): void {
    this.bits &= ~DEFERRED
  }

  /** A new handle with these settings. No other request shares it. */
  async open(client: Client, name: string): Promise<Database> {
    const database = client.database(name)
    // The driver answers this itself.
    if (this.bits !== 0) await database.execute(this.#pragmas())
    return database
  }

  /** What to send for a setting within a transaction, where SQLite ignores `foreign_keys`. */
  withinTransaction(sql: string): string {
    return keepingForeignKeys(sql, this.#pragmas())
  }

  get hasForeignKeys(): boolean {
    return (this.bits & 1) === 0
  }

  #pragmas(): string {
    const changed = NAMES.filter((_, i) => this.bits & (1 << i))
    return changed.map((name) => `PRAGMA ${name} = ${Number(name !== NAMES[0])}`).join(';')
  }
}

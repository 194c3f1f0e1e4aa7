import { HANDLE_SETTINGS } from '../api/call-rules.ts'
import type { QueryOptions } from '../api/options.ts'
import { HandleSettings, keepingForeignKeys, settingsIn } from '../sql-text/handle-settings.ts'
import { type ParsedSql, parseScript, type SettingChange } from '../sql-text/parse-sql.ts'
import type { SessionCall, SqlSessionOptions } from './session-options.ts'

/**
 * The PRAGMA settings of an SQL session, and its rules for foreign keys, which
 * docs/reference/pragmas.md#foreign-keys describes.
 */
export class SessionSettings {
  readonly #options: SqlSessionOptions
  #settings = new HandleSettings()

  constructor(options: SqlSessionOptions) {
    const { statementOptions, settings = [] } = options
    this.#options = options
    for (const change of [...(settingsIn(statementOptions)?.changed ?? []), ...settings])
      this.remember(change)
  }

  /** The settings that differ from SQLite's defaults. */
  get changed(): readonly SettingChange[] {
    return this.#settings.changed
  }

  get hasForeignKeys(): boolean {
    return !this.changed.some(({ name }) => name === 'foreign_keys')
  }

  /** Resets the settings that last only for one transaction. */
  endTransaction(): void {
    this.#settings.endTransaction()
  }

  remember(change: SettingChange): void {
    this.#settings.remember([change])
  }

  /** Replaces the settings, except for `defer_foreign_keys`, which belongs to the next transaction. */
  replace(settings: readonly SettingChange[]): void {
    const deferral = this.changed.filter(({ name }) => name === 'defer_foreign_keys')
    this.#settings = new HandleSettings()
    this.#settings.remember([...settings, ...deferral])
  }

  /** As in SQLite, `foreign_keys` is the same after a transaction as before it. */
  rememberInBlock(parsed: ParsedSql): void {
    if (parsed.kind === 'setting' && parsed.name !== 'foreign_keys') this.remember(parsed)
  }

  /** Returns the text to send within a transaction, according to `foreignKeyRules`. */
  textInTransaction({ sql, kind }: ParsedSql): string {
    if (this.#options.foreignKeyRules === 'script') return sql
    if (kind === 'setting') return keepingForeignKeys(sql)
    // On the node, an ON among several statements would let the rest of the transaction cascade.
    if (kind !== 'script' || this.hasForeignKeys || !/foreign_keys/i.test(sql)) return sql
    return parseScript(sql)
      .map((each) => keepingForeignKeys(each.sql))
      .join('\n;')
  }

  statementOptions(call: SessionCall): QueryOptions {
    return this.toOptions<QueryOptions>(
      this.#options.statementOptions,
      call.signal && { signal: call.signal },
      call.timeoutMs === undefined ? undefined : { timeoutMs: call.timeoutMs },
      call.bytesLeft && { rowsBytesMax: call.bytesLeft() },
    )
  }

  /**
   * Merges options. The driver gets a copy of the settings with them, so that only the session decides
   * how long those last.
   */
  toOptions<O extends object>(...parts: (O | false | undefined)[]): O {
    const copy = new HandleSettings()
    copy.remember(this.changed)
    return Object.assign({}, ...parts, { [HANDLE_SETTINGS]: copy }) as O
  }
}

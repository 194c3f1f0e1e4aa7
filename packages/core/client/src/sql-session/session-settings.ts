import { HANDLE_SETTINGS } from '../api/call-rules.ts'
import type { QueryOptions } from '../api/options.ts'
import {
  HandleSettings,
  keepingForeignKeys,
  settingsIn,
  toPragmas,
} from '../sql-text/handle-settings.ts'
import { type ParsedSql, parseScript, type SettingChange } from '../sql-text/parse-sql.ts'
import type { SessionCall, SqlSessionOptions } from './session-options.ts'

/**
 * The PRAGMA settings of an SQL session, and its rules for foreign keys, which
 * docs/reference/pragmas.md#foreign-keys describes.
 */
export class SessionSettings {
  readonly #options: SqlSessionOptions
  readonly #settings = new HandleSettings()
  /** Whether DROP TABLE leaves child rows alone although foreign keys are on. */
  #keepsChildRows = false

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

  /** Whether a transaction has to begin with `KEEP_CHILD_ROWS`. */
  get keepsChildRows(): boolean {
    return this.#keepsChildRows && this.hasForeignKeys
  }

  /** Resets the settings that last only for one transaction. */
  endTransaction(): void {
    this.#settings.endTransaction()
  }

  remember(change: SettingChange): void {
    this.#settings.remember([change])
    if (this.#options.foreignKeyRules === 'script' && !this.hasForeignKeys)
      this.#keepsChildRows = true
  }

  /** As in SQLite, `foreign_keys` is the same after a transaction as before it. */
  rememberInBlock(parsed: ParsedSql): void {
    if (parsed.kind === 'setting' && parsed.name !== 'foreign_keys') this.remember(parsed)
  }

  /** Whether `KEEP_CHILD_ROWS` has to precede the statement. */
  protectsChildren(parsed: ParsedSql): boolean {
    const keeps = this.#keepsChildRows || this.#options.keepsChildRows === true
    return keeps && this.hasForeignKeys && hasDrop(parsed)
  }

  /** Returns the text to send within a transaction, according to `foreignKeyRules`. */
  textInTransaction({ sql, kind }: ParsedSql): string {
    if (this.#options.foreignKeyRules === 'script') return sql
    const keep = (text: string): string => keepingForeignKeys(text, toPragmas(this.changed))
    if (kind === 'setting') return keep(sql)
    // On the node, an ON among several statements would let the rest of the transaction cascade.
    if (kind !== 'script' || this.hasForeignKeys || !/foreign_keys/i.test(sql)) return sql
    const statements = parseScript(sql)
    if (!statements.some((each) => each.kind === 'setting' && each.on)) return sql
    return statements
      .map((each) => (each.kind === 'setting' ? keep(each.sql) : each.sql))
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

function hasDrop({ sql, kind, verb }: ParsedSql): boolean {
  return kind === 'script' ? parseScript(sql).some(hasDrop) : verb === 'drop'
}

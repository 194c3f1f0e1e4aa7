import { SETTINGS } from '@quorumlite/sqlite'
import { firstWords, parsePragma } from '@quorumlite/wire'

export interface SettingPragma {
  readonly name: string
  /** Otherwise it reads the setting. */
  readonly isChange: boolean
  /** Without comments, so that another statement can follow it. */
  readonly text: string
}

/** Undefined for any other statement. */
export function parseSetting(sql: string): SettingPragma | undefined {
  const { schema, name = '', value } = parsePragma(sql) ?? {}
  if (schema !== 'main' || !SETTINGS.some((setting) => setting === name)) return undefined
  return { name, isChange: value !== undefined, text: firstWords(sql, Infinity) }
}

/**
 * The settings of a shell. On a node they end with their transaction, so the shell sends them again
 * with each one: they then last as long as in the sqlite3 shell.
 */
export class SessionSettings {
  #changes: SettingPragma[] = []

  /** To be executed first in each transaction. ON does not replace an earlier OFF: see "Foreign keys" in docs/pragmas.md. */
  get pragmas(): string[] {
    return this.#changes.map(({ text }) => text)
  }

  add(change: SettingPragma): void {
    this.#changes = [...this.#changes.filter(({ text }) => text !== change.text), change]
  }

  /** SQLite turns `defer_foreign_keys` off at the end of each transaction. */
  endTransaction(): void {
    this.#changes = this.#changes.filter(({ name }) => name !== 'defer_foreign_keys')
  }

  clear(): void {
    this.#changes = []
  }
}

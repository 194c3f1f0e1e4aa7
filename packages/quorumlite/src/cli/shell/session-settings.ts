import { SETTINGS } from '@quorumlite/sqlite'

const SETTING = new RegExp(`^pragma\\s+(?:main\\s*\\.\\s*)?\\W?(${SETTINGS.join('|')})\\b`, 'i')

export interface SettingPragma {
  readonly name: string
  /** Otherwise it reads the setting. */
  readonly isChange: boolean
  readonly text: string
}

/** Undefined for any other statement. `text` has no comments. */
export function parseSetting(text: string): SettingPragma | undefined {
  const name = SETTING.exec(text)?.[1]?.toLowerCase()
  return name === undefined ? undefined : { name, isChange: /[=(]/.test(text), text }
}

/**
 * The settings of a shell. On a node they end with their transaction, so the shell sends them again with each one: they then last
 * as long as in the sqlite3 shell.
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

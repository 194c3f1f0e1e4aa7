import { DatabaseSync } from 'node:sqlite'
import type { Database } from '@quorumlite/client'
import { applyChangeset, changes, toChangeset } from 'quorumlite/changes'
import { type Contents, sqliteContents } from './sink-contents.ts'

/** A copy of a database in plain SQLite, made only from its change feed. */
export class FeedCopy {
  readonly #source: Database
  readonly #copy = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false })
  #cursor = 'snapshot'

  constructor(source: Database) {
    this.#source = source
  }

  async follow(): Promise<void> {
    const options = { after: this.#cursor, follow: false, lossless: true }
    for await (const batch of changes(this.#source, options)) {
      applyChangeset(this.#copy, toChangeset(batch))
      this.#cursor = batch.cursor
    }
  }

  /** The rows of the copy and of its source, without the virtual tables of the help desk. */
  async contents(): Promise<[copy: Contents, source: Contents]> {
    await this.follow()
    const copied = (all: Contents): Contents =>
      Object.fromEntries(
        Object.entries(all).filter(([name]) => !/^(sqlite_schema|search|words|notes)/.test(name)),
      )
    return [copied(await sqliteContents(this.#copy)), copied(await sqliteContents(this.#source))]
  }
}

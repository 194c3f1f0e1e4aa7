// Runs the texts of a long write on a copy of the schema, with the same runner and guards as the
// real write. The caller decides which statements really run.

import type { Connection, Statement } from '@quorumlite/sqlite'
import type { StatementBatch, Statement as StatementText } from '@quorumlite/wire'
import { EMPTY_RESULT, ResultBudget } from '../../../execution/result-encoding.ts'
import { StatementRunner } from '../../../execution/statement-runner.ts'

export type WriteOptions = Partial<
  Pick<StatementBatch, 'foreignKeysOff' | 'migration' | 'settingsOn'>
>

export interface Director {
  /** Calls `run` if the statement is to run. `position` counts the statements of one text. */
  onStatement(statement: Statement, position: number, run: () => void): void
  onSavepoint?(verb: string, name: string): void
}

const TEMPORARY_BYTES_MAX = 64 * 1024 * 1024
const NO_TIMER = { check(): void {} }

export class Rehearsal {
  readonly #runner: StatementRunner
  #position = 0

  /** `connection` is in a transaction that is never committed. */
  constructor(connection: Connection, options: WriteOptions, director: Director) {
    const around = <T>(statement: Statement, run: () => T): T => {
      let result = EMPTY_RESULT as T
      // The rows that a foreign key refers to may be missing here.
      if (!statement.readonly) connection.set('defer_foreign_keys', true)
      director.onStatement(statement, this.#position++, () => void (result = run()))
      return result
    }
    const onSavepoint = (verb: string, name: string): void => director.onSavepoint?.(verb, name)
    const runner = new StatementRunner(connection, 'interactive', {
      observer: { around, onSavepoint },
    })
    connection.allowTemporaryObjects(TEMPORARY_BYTES_MAX)
    if (options.foreignKeysOff) runner.set({ setting: 'foreign_keys', on: false })
    if (options.migration) runner.beginMigration()
    else if (options.settingsOn) runner.turnOn(options.settingsOn)
    this.#runner = runner
  }

  /** Returns the number of changed rows. Throws errors that `toStatementFailure` converts. */
  run(text: StatementText): number {
    this.#position = 0
    return this.#runner.run(text, new ResultBudget(Infinity), NO_TIMER).changes
  }

  /** @throws QuorumliteError STATEMENT_REFUSED if a rebuild would lose something in these rows */
  checkRebuilds(): void {
    this.#runner.checkRebuilds()
  }
}

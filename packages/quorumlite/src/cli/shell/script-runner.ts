import { parseSettingChange, type SplitStatement } from '@quorumlite/client'
import { createsTemporaryObject, firstWords, QuorumliteError } from '@quorumlite/wire'
import { isRollback, type RunOptions, runStatement } from './run-statement.ts'
import type { Session } from './session.ts'

/** The savepoint that stands for BEGIN while the transaction is held. */
const BLOCK = 'quorumlite_script'

/**
 * Runs the statements of a script, which ends at its first error. Temporary objects end with their
 * transaction, so one is held open as long as the script has any.
 */
export class ScriptRunner {
  readonly #session: Session
  /** `held`: the script has no transaction of its own. `block`: it has one within the held one. */
  #state: 'none' | 'held' | 'block' = 'none'
  #mayHaveObjects = false
  #isReadOnly = false

  constructor(session: Session) {
    this.#session = session
  }

  /** @throws QuorumliteError */
  async run(statement: SplitStatement, options: RunOptions): Promise<void> {
    const { text, verb } = statement
    if (verb === 'begin') this.#isReadOnly = firstWords(text, 4) === 'begin read only'
    if (createsTemporaryObject(text)) await this.#hold(options.signal)
    // VACUUM cannot run in a transaction.
    if (verb === 'vacuum') await this.end()
    const { transaction } = this.#session
    if (!transaction || !this.#mayHaveObjects) return runStatement(statement, options)

    if (verb === 'begin' && this.#state === 'held' && !this.#isReadOnly) {
      await transaction.execute(`SAVEPOINT ${BLOCK}`)
      this.#state = 'block'
    } else if (verb === 'commit' || verb === 'end' || isRollback(statement)) {
      await this.#endBlock(statement, options)
    } else {
      await runStatement(statement, options)
      if (this.#state !== 'held') return
      if (verb === 'drop') return this.#endIfUnused()
      const setting = parseSettingChange(text)
      if (setting) await this.#session.remember(text, setting, options.signal)
    }
  }

  /** Commits the held transaction, unless the script has left a transaction of its own open. */
  async end(): Promise<void> {
    if (this.#state !== 'held') return
    this.#state = 'none'
    this.#mayHaveObjects = false
    await this.#session.commit()
  }

  async #hold(signal: AbortSignal): Promise<void> {
    if (!this.#session.transaction) {
      await this.#session.begin(false, signal)
      this.#state = 'held'
      this.#isReadOnly = false
    }
    this.#mayHaveObjects = !this.#isReadOnly
  }

  async #endBlock(statement: SplitStatement, options: RunOptions): Promise<void> {
    const { verb } = statement
    if (this.#state === 'held') {
      const message = `there is no transaction to ${verb.toUpperCase()}`
      throw new QuorumliteError('INVALID_ARGUMENT', message)
    }
    if (this.#state === 'block') {
      const undo = verb === 'rollback' ? `ROLLBACK TO ${BLOCK}; ` : ''
      await this.#session.transaction!.execute(`${undo}RELEASE ${BLOCK}`)
    } else if (verb === 'rollback') {
      this.#mayHaveObjects = false
      return runStatement(statement, options)
    }
    this.#state = 'held'
    await this.#endIfUnused()
  }

  async #endIfUnused(): Promise<void> {
    const anyObject = "SELECT 1 FROM sqlite_temp_schema WHERE name NOT GLOB 'sqlite_*' LIMIT 1"
    if ((await this.#session.transaction!.query(anyObject)).length === 0) await this.end()
  }
}

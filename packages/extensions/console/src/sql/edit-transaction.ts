import { type ErrorBody, GatewayError, isInDoubt } from '../api/gateway-error.ts'
import { type SqlClient, type Statement, StatementError } from '../api/sql-client.ts'
import type { Value } from '../values.ts'
import { createFences, type InsertFence } from './insert-fence.ts'
import { type Bind, withArgs } from './row-conditions.ts'
import { actionOf, isGone, isUnchanged, isUpdated, type RowEdit, toSql } from './row-edit.ts'
import type { Table } from './schema.ts'
import { type SideEffect, SideEffectCounter } from './side-effects.ts'
import { describeRow } from './table-row.ts'

export interface Trial {
  readonly effects: readonly SideEffect[]
  /** The tables that may change too, but whose rows cannot be counted. */
  readonly uncounted: readonly string[]
}

interface Step extends Statement {
  /** For an assertion: the error to report if it does not hold. */
  readonly failure?: GatewayError
}

const NOT_SAVED = 'Nothing was saved.'

/**
 * Saves edits in one transaction, which fails unless it changes exactly what the user has reviewed.
 * `commit` can be called again after a lost response, and does not apply the edits twice.
 */
export class EditTransaction {
  /** Whether an attempt to commit has ended without a known outcome. */
  isInDoubt = false
  readonly #table: Table
  readonly #edits: readonly RowEdit[]
  #fences: readonly InsertFence[] = []

  /** @param edits in the order of execution */
  constructor(table: Table, edits: readonly RowEdit[]) {
    this.#table = table
    this.#edits = edits
  }

  /** Finds the side effects of the edits, by running them and rolling back if there can be any. */
  async trial(client: SqlClient): Promise<Trial> {
    const counter = await this.#counter(client)
    const { uncounted } = counter
    if (counter.start.length === 0) return { effects: [], uncounted }
    const steps = [...this.#checks(), ...counter.start, ...this.#changes(), counter.report]
    const results = await run(client, steps, 'trial')
    return { effects: counter.toEffects(results.at(-1)!), uncounted }
  }

  async commit(client: SqlClient, reviewed: readonly SideEffect[]): Promise<void> {
    const isRepeated = this.isInDoubt
    if (isRepeated && (await this.#isApplied(client, reviewed))) return
    const inserts = this.#edits.filter(({ row }) => !row)
    if (!isRepeated) this.#fences = await createFences(client, this.#table, inserts)
    const counter = await this.#counter(client)
    const checks = [...this.#checks(), ...this.#fenceChecks(isRepeated)]
    const asReviewed = assertion((bind) => counter.equals(reviewed, bind), {
      code: 'SIDE_EFFECTS',
      message: 'Foreign keys or triggers would change other rows than the review has shown.',
      hint: `${NOT_SAVED} Review the changes again.`,
    })
    try {
      await run(client, [...checks, ...counter.start, ...this.#changes(), asReviewed], 'write')
    } catch (error) {
      this.isInDoubt ||= isInDoubt(error)
      const isCheck = checks.some(({ failure }) => failure === error)
      // The earlier attempt may have been committed just ahead of this one.
      if (isRepeated && isCheck && (await this.#isApplied(client, reviewed))) return
      // The transaction has reached the data, so an earlier attempt is settled too.
      if (error instanceof GatewayError && /^(SQLITE_|CONFLICT|SKIPPED|SIDE_)/.test(error.code))
        this.isInDoubt = false
      if (!isRepeated || !isCheck) throw error
      throw new GatewayError({
        code: 'CONFLICT',
        message: 'The table has changed since your last attempt, which may have been saved.',
        hint: 'This attempt saved nothing. Check the rows, and discard your changes if they are already there.',
      })
    }
  }

  #counter(client: SqlClient): Promise<SideEffectCounter> {
    return SideEffectCounter.create(client, this.#table.name, this.#edits.map(actionOf))
  }

  #checks(): Step[] {
    return this.#edits
      .filter(({ row, lostColumns }) => row ?? lostColumns?.length)
      .map((edit) =>
        assertion((bind) => isUnchanged(this.#table, edit, bind), {
          code: 'CONFLICT',
          message: edit.lostColumns?.length
            ? `The column ${edit.lostColumns[0]!.name} was renamed or dropped after your edit.`
            : `${this.#describe(edit)} was changed or deleted after you loaded it.`,
          hint: `${NOT_SAVED} Your changes are kept, so resolve the conflict and save again.`,
        }),
      )
  }

  /** The first attempt has these checks too, because it may be delayed until after the second. */
  #fenceChecks(isRepeated: boolean): Step[] {
    return this.#fences.map(({ isAbsent, isUntouched }) =>
      assertion(
        (bind) => (isRepeated ? `${isAbsent(bind)} and ${isUntouched(bind)}` : isAbsent(bind)),
        {
          code: 'CONFLICT',
          message: 'Another client has just added a row with the same values.',
          hint: `${NOT_SAVED} Save again to add your row as well.`,
        },
      ),
    )
  }

  /** Each change is verified, because a trigger can skip it with RAISE(IGNORE). */
  #changes(): Step[] {
    const table = this.#table
    const verify = (edit: RowEdit, condition: (bind: Bind) => string): Step =>
      assertion(condition, {
        code: 'SKIPPED',
        message: `${this.#describe(edit)} would not be written, because of a trigger or another of your changes.`,
        hint: NOT_SAVED,
      })
    const apply = (edit: RowEdit): Step[] => [
      withArgs((bind) => toSql(table, edit, bind)),
      // An earlier deletion may have cascaded to a row that is itself marked for deletion.
      verify(edit, (bind) => (edit.isDeleted ? isGone(table, edit.row!, bind) : 'changes() = 1')),
    ]
    const deletions = this.#edits.filter(({ isDeleted }) => isDeleted)
    const others = this.#edits.filter(({ isDeleted }) => !isDeleted)
    // If a deletion cascades to an edited row, another edit could move its own row to the free key.
    const remain = (deletions.length > 0 ? others : [])
      .filter(({ row }) => row)
      .map((edit) => verify(edit, (bind) => `not ${isGone(table, edit.row!, bind)}`))
    return [...deletions.flatMap(apply), ...remain, ...others.flatMap(apply)]
  }

  async #isApplied(client: SqlClient, reviewed: readonly SideEffect[]): Promise<boolean> {
    const table = this.#table
    const keepsOthers = !reviewed.some(({ table: name }) => name === table.name)
    const conditions = this.#fences.map(({ isPresent }) => isPresent)
    for (const edit of this.#edits) {
      if (!edit.row) continue
      if (!edit.isDeleted) conditions.push((bind) => isUpdated(table, edit, keepsOthers, bind))
      // A new row can take the key of a deleted one.
      else if (this.#fences.length > 0)
        conditions.push((bind) => `not ${isUnchanged(table, edit, bind)}`)
      else conditions.push((bind) => isGone(table, edit.row!, bind))
    }
    const queries = conditions.map((condition) => withArgs((bind) => `select ${condition(bind)}`))
    return (await client.transaction(queries, 'read')).every((rows) => rows[0]![0] === 1n)
  }

  #describe({ row }: RowEdit): string {
    return row ? `The row with ${describeRow(this.#table, row)}` : 'A new row'
  }
}

/** SQLite has RAISE() only in triggers, so an assertion fails with an integer overflow. */
function assertion(condition: (bind: Bind) => string, failure: ErrorBody): Step {
  return {
    ...withArgs((bind) => `select abs(-9223372036854775807 - ((${condition(bind)}) is not 1))`),
    failure: new GatewayError(failure),
  }
}

async function run(
  client: SqlClient,
  steps: readonly Step[],
  mode: 'write' | 'trial',
): Promise<Value[][][]> {
  try {
    return await client.transaction(steps, mode)
  } catch (error) {
    if (error instanceof StatementError && /integer overflow/.test(error.message))
      throw steps[error.index]?.failure ?? error
    if (!(error instanceof GatewayError) || error.code !== 'FRAME_TOO_LARGE') throw error
    throw new GatewayError({
      code: error.code,
      message: 'The old and new values of these rows are too large for one request.',
      hint: `${NOT_SAVED} Save fewer rows at a time, or use the query editor.`,
    })
  }
}

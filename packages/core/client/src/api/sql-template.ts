import type { SqlParameter, SqlParameters } from '@quorumlite/wire'

export interface SqlStatement {
  readonly sql: string
  /**
   * The parameters: an array by position, or an object by name. Names can be given without `:`, `@`
   * or `$`.
   */
  readonly params?: SqlParameters
}

/** SQL text, or a statement with its parameters, such as the result of the {@link sql} template. */
export type StatementInput = string | SqlStatement

/** The parameters of each run of a statement: all arrays, or all objects with the same names. */
export type RowSource = Iterable<SqlParameters> | AsyncIterable<SqlParameters>

/**
 * Builds a statement from a template. Each `${value}` becomes a parameter, never a part of the SQL
 * text.
 *
 * @example
 * await db.execute(sql`insert into account (id, owner) values (${1}, ${'ann'})`)
 * const [row] = await db.query(sql`select balance from account where id = ${1}`)
 */
export function sql(texts: TemplateStringsArray, ...values: SqlParameter[]): SqlStatement {
  return { sql: texts.join('?'), params: values }
}

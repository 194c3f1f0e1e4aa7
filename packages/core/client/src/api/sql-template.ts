import type { SqlParameter, SqlParameters } from '@quorumlite/wire'

export interface SqlStatement {
  readonly sql: string
  /**
   * An array for `?` or for `$1`, `$2` and so on, or an object for named parameters. The `:`, `@`
   * or `$` prefix of a name is optional.
   */
  readonly params?: SqlParameters
}

/** SQL text, or a statement with its parameters, such as the result of the {@link sql} template. */
export type StatementInput = string | SqlStatement

/**
 * The parameters for each execution of a statement: all arrays, or all objects with the same keys.
 */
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

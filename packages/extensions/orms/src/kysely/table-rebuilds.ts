// MikroORM's schema generator rebuilds a table in separate statements, without a transaction:
//
//   insert into `t__temp_alter` select ... from `t`
//   drop table `t`
//   alter table `t__temp_alter` rename to `t`
//
// A row that is written after the first would be lost. After the second, the generator of another
// process would take the copy for an unknown table, and drop it with all rows.

const COPY = /^insert into `([^`]+)__temp_alter` select .+ from `\1`$/s

/** Runs these three statements as one script, which is atomic, when the second one arrives. */
export class TableRebuilds {
  /** The statements that are expected next, each with the SQL to run instead and the one after it. */
  readonly #expected = new Map<string, { readonly instead: string; readonly next?: string }>()

  /** Passes a statement without parameters or a transaction to `run`, or the SQL that replaces it. */
  run<T>(sql: string, run: (sql: string) => Promise<T>): Promise<T> {
    const isPart = this.#expected.size > 0 || sql.includes('__temp_alter`')
    return isPart ? this.#runPart(sql, run) : run(sql)
  }

  async #runPart<T>(sql: string, run: (sql: string) => Promise<T>): Promise<T> {
    const text = sql.endsWith(';') ? sql.slice(0, -1) : sql
    const expected = this.#expected.get(text)
    this.#expected.delete(text)
    const result = await run(expected?.instead ?? sql)
    if (expected?.next) this.#expected.set(expected.next, { instead: 'select 1 where 0' })
    const name = COPY.exec(text)?.[1]
    if (name !== undefined) {
      const copy = `\`${name}__temp_alter\``
      const drop = `drop table \`${name}\``
      const rename = `alter table ${copy} rename to \`${name}\``
      const instead = [`delete from ${copy}`, text, drop, rename].join(';')
      this.#expected.set(drop, { instead, next: rename })
    }
    return result
  }
}

import type { SqlValue } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { openDatabase, rows } from '../support.ts'

export interface Scenario {
  /** Statements that must succeed. */
  readonly setup: string
  /** A statement that runs next, and a part of the message with which it must fail. */
  readonly failure?: readonly [sql: string, message: string]
  readonly query: string
  /** What SQL's rules give for the query. It is not copied from a run of any SQLite. */
  readonly rows: SqlValue[][]
}

/** Runs each scenario with the restrictions of a client's writes, and then checks the database. */
export function testScenarios(scenarios: Record<string, Scenario>): void {
  test.for(Object.entries(scenarios))('%s', async ([, scenario]) => {
    using database = await openDatabase()
    using writer = database.store.connect({
      view: 'speculative',
      writable: true,
      profile: 'writer',
    })
    writer.setAllowTransactions(true)
    writer.exec(scenario.setup)
    const { failure } = scenario
    if (failure) expect(() => writer.exec(failure[0])).toThrow(failure[1])
    expect(rows(writer, scenario.query)).toEqual(scenario.rows)
    expect(rows(writer, 'pragma integrity_check')).toEqual([['ok']])
  })
}

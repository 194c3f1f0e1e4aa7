import type { Clock } from '@quorumlite/runtime'
import {
  encodeStatementResult,
  type LocalConnection,
  type LocalSnapshot,
  type LocalTransactions,
  type LocalUnlockedWriter,
  type LocalWriter,
  type NowOrSoon,
  type SlowPath,
  type Statement,
  toTableList,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { resultOf, statementText } from './scripted-leader.ts'

/**
 * Stands for the SQLite in the calling thread, and prints what runs there. The words of a statement
 * after the first are its tables. One with the word `slow` exceeds the budget. One with the word
 * `dirty` has another outcome on committed data.
 */
export class ScriptedThread implements LocalTransactions {
  /** Whether the node lacks the state that a transaction needs. */
  lags = false
  isDiskSlow = false
  mayShareCommit = true
  /** If false, the leader has to end each transaction, as after the violation of a deferred constraint. */
  canEnd = true
  /** For how long a statement waits for the thread. */
  busyMs = 0
  readonly connections = new Set<LocalConnection>()
  readonly #clock: Clock
  readonly #print: (line: string) => void

  constructor(clock: Clock, print: (line: string) => void) {
    this.#clock = clock
    this.#print = (line) => print(`thread: ${line}`)
  }

  beginWriting(): LocalWriter | SlowPath {
    if (this.lags) return 'node_behind'
    const written: string[] = []
    return {
      ...this.#connect(({ sql }) => sql.startsWith('insert') && written.push(...tablesIn(sql))),
      hasVirtualTables: false,
      mayShareCommit: this.mayShareCommit,
      get writtenTables() {
        return written.includes('unknown') ? undefined : toTableList(written)
      },
      endTransaction: (rollsBack) => {
        if (rollsBack) this.#print('ROLLBACK')
        return this.canEnd
      },
      avoid: (sql) => this.#print(`avoids ${sql}`),
      openCommitted: () => {
        const connection = this.#connect(() => undefined)
        const run = (statement: Statement) => {
          const result = resultOf(statement, statement.sql.includes('dirty'))
          return { statement, result, encoded: encodeStatementResult(result) }
        }
        return { index: 0, run, endTransaction: () => true, release: () => connection.release() }
      },
    }
  }

  beginUnlocked(): LocalUnlockedWriter | SlowPath {
    if (this.lags) return 'node_behind'
    const connection = this.#connect(() => undefined)
    const writer = {
      attempt: (statement: Statement) => connection.run(statement),
      keysToReserve: () => [],
      addKeys: () => true,
      releaseKeys: () => undefined,
      release: () => connection.release(),
    }
    return { writer, database: 1, index: 100 }
  }

  beginReading(): LocalSnapshot | SlowPath {
    if (this.lags) return 'node_behind'
    const settings: Statement[] = []
    const connection = this.#connect((it) => /^pragma/i.test(it.sql) && settings.push(it))
    return { ...connection, settings, pinned: { store: 1, version: 1, index: 100 } }
  }

  inTimeSlice<T>(work: () => T): NowOrSoon<T> {
    if (this.busyMs === 0) return work()
    return new Promise<void>((resolve) => this.#clock.setTimer(this.busyMs, resolve)).then(work)
  }

  /** A scripted writer never loses its connection, so each statement is one step. */
  stepInTimeSlices<T>(step: () => T | 'again'): NowOrSoon<T> {
    return this.inTimeSlice(step as () => T)
  }

  tablesOf(_database: string, sql: string): string[] | undefined {
    return sql.includes('unknown') ? undefined : tablesIn(sql)
  }

  #connect(onRun: (statement: Statement) => unknown): LocalConnection {
    const connection: LocalConnection = {
      run: (statement, leaderTimeMs) => {
        assert(this.connections.has(connection), 'a released connection is not used')
        if (leaderTimeMs) assert(Math.abs(leaderTimeMs() - this.#clock.wallMs()) <= 1)
        if (statement.sql.includes('slow')) return 'slow_statement'
        this.#print(statementText(statement))
        onRun(statement)
        const result = resultOf(statement)
        return { statement, result, encoded: encodeStatementResult(result) }
      },
      release: () => assert(this.connections.delete(connection), 'a connection is released once'),
    }
    this.connections.add(connection)
    return connection
  }
}

function tablesIn(sql: string): string[] {
  return sql.split(' ').slice(1)
}

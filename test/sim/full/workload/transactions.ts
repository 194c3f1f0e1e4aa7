// The interactive transactions of the workload, which hold the write lock, are concurrent, or run
// in the thread of a service.

import type { Database, Row, Transaction, TransactionOptions } from '@quorumlite/client'
import { parseSql, SqlSession } from '@quorumlite/client/internal'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import type { ListStep } from '../../../checkers/list-append.ts'
import type { Coverage } from '../../coverage.ts'
import type { SeededRandom } from '../../random.ts'
import type { JournalPart } from '../checks/committed-reads.ts'
import type { History, Write } from './history.ts'
import { ACCOUNTS, JOURNAL, KEYS } from './schema.ts'

/** How many rows at the end of the journal `readTail` returns. */
const TAIL_ROWS = 6
/** No calling thread runs this query, so its transaction has to continue on a node. */
const FOR_A_NODE = "select count(*) from pragma_table_info('item')"
const LIST = 'select value from item where list = ? order by rowid'
const TICKET = 'insert into ticket values (?, ?)'

type Execute = (sql: string, params: SqlValue[]) => Promise<void>

export class Transactions {
  readonly #random: SeededRandom
  readonly #coverage: Coverage
  readonly #history: History
  readonly #pause: (durationMs: number) => Promise<void>
  readonly #isInService: boolean

  constructor(
    { random, coverage }: { readonly random: SeededRandom; readonly coverage: Coverage },
    history: History,
    pause: (durationMs: number) => Promise<void>,
    isInService = false,
  ) {
    this.#isInService = isInService
    this.#random = random
    this.#coverage = coverage
    this.#history = history
    this.#pause = pause
  }

  changeLists(database: Database, write: Write, concurrent: boolean): Promise<void> {
    const random = this.#random
    const kinds = Array.from({ length: 1 + random.below(3) }, () => random.chance(0.6))
    const options = { concurrent, long: !concurrent && !this.#isInService && random.chance(0.5) }
    // A pause of 300 ms in each run would exceed the time that the checks allow for the workload.
    const pauseMs = concurrent ? 80 : 300
    return this.#run(database, write, options, async (tx, execute) => {
      const steps = (write.steps = this.#newRun())
      for (const [i, isAppend] of kinds.entries()) {
        const key = random.below(KEYS)
        if (isAppend) {
          const value = write.number * 10 + i
          const table = random.chance(concurrent ? 0.8 : 0.5) ? 'new_item' : 'item'
          await execute(`insert into ${table} (list, value) values (?, ?)`, [key, value])
          steps.push({ kind: 'append', key, value })
        } else steps.push({ kind: 'read', key, values: await readList(tx, key) })
        if (random.chance(concurrent ? 0.3 : 0.1)) await this.#pause(random.next() * pauseMs)
        await this.#mayMove(tx)
      }
      if (random.chance(0.05)) throw new GaveUp()
    })
  }

  /** With `beside`, the balance is read outside of the transaction, which holds the write lock by then. */
  transfer(
    database: Database,
    write: Write,
    concurrent: boolean,
    beside?: Database,
  ): Promise<void> {
    const random = this.#random
    const [from, to] = [random.below(ACCOUNTS), random.below(ACCOUNTS)]
    const amount = 1 + random.below(60)
    return this.#run(database, write, { concurrent }, async (tx, execute) => {
      const sql = 'select balance from account where id = ?'
      const [row] = await (beside ? beside.query(sql, [from]) : tx.query(sql, [from]))
      const balance = Number(row?.['balance'])
      if (balance < amount || from === to) return
      if (beside && random.chance(0.2)) await this.#pause(random.next() * 300)
      // An update that depends on the read, and one that does not.
      await execute('update account set balance = ? where id = ?', [balance - amount, from])
      await execute('update account set balance = balance + ? where id = ?', [amount, to])
    })
  }

  /** Reads in a write transaction, and rolls back. What it returns has to be as recent as any other read. */
  async peekLists(database: Database): Promise<ListStep[]> {
    const random = this.#random
    let steps: ListStep[] = []
    const keys = [random.below(KEYS), random.below(KEYS)]
    const throws = random.chance(0.5)
    try {
      await database.transaction(
        async (tx) => {
          steps = this.#newRun()
          for (const key of keys) steps.push({ kind: 'read', key, values: await readList(tx, key) })
          await this.#mayMove(tx)
          if (throws) throw new GaveUp()
          await tx.rollback()
        },
        { concurrent: random.chance(this.#isInService ? 0.3 : 0.7) },
      )
    } catch (error) {
      if (!(error instanceof GaveUp)) throw error
    }
    return steps
  }

  /** Reads two lists from one snapshot, which may have to move to a worker in between. */
  readLists(database: Database): Promise<ListStep[]> {
    return database.transaction(
      (tx) =>
        this.#readTwo(async (key) => {
          await this.#mayMove(tx)
          return readList(tx, key)
        }),
      { readOnly: true },
    )
  }

  /** Reads two lists after a plain BEGIN, which may give up the write lock between them. */
  async readListsInSession(database: Database): Promise<ListStep[]> {
    const session = new SqlSession({ database: () => database, yieldsWhileReading: true })
    const run = async (sql: string, params: SqlValue[] = []): Promise<readonly Row[]> =>
      (await session.run({ parsed: parseSql(sql), params })).rows
    try {
      await run('begin')
      const steps = await this.#readTwo(async (key) => toValues(await run(LIST, [key])))
      await run('commit')
      return steps
    } finally {
      session.close()
    }
  }

  async #readTwo(read: (key: number) => Promise<number[]>): Promise<ListStep[]> {
    const random = this.#random
    const steps = this.#newRun()
    for (const key of [random.below(KEYS), random.below(KEYS)]) {
      steps.push({ kind: 'read', key, values: await read(key) })
      if (random.chance(0.2)) await this.#pause(random.next() * 300)
    }
    return steps
  }

  async #mayMove(tx: Transaction): Promise<void> {
    if (this.#isInService && this.#random.chance(0.05)) await tx.query(FOR_A_NODE)
  }

  #newRun(): ListStep[] {
    const steps: ListStep[] = []
    this.#history.callbackRuns.push(steps)
    return steps
  }

  async #run(
    database: Database,
    write: Write,
    options: TransactionOptions,
    work: (tx: Transaction, execute: Execute) => Promise<void>,
  ): Promise<void> {
    const random = this.#random
    let runs = 0
    const pipelined = this.#isInService && random.chance(0.85)
    await database.transaction(
      async (tx) => {
        if (++runs > 1) this.#coverage.count('conflict')
        const execute: Execute = async (sql, params) => {
          write.statements.push({ sql, params })
          await tx.execute(sql, params)
        }
        write.statements = []
        if (random.chance(0.3)) this.#history.journals.push(await readTail((sql) => tx.query(sql)))
        const hidesKey = random.chance(options.concurrent ? 0.8 : 0.5)
        await execute(hidesKey ? 'insert into new_entry values (?)' : JOURNAL, [write.number])
        if (random.chance(0.3)) {
          // Plain SQLite is given the key that the callback has seen.
          const { lastInsertRowid } = await tx.execute(TICKET, [null, write.number])
          write.statements.push({ sql: TICKET, params: [lastInsertRowid!, write.number] })
        }
        await work(tx, execute)
      },
      { ...options, pipelined },
    )
  }
}

class GaveUp extends QuorumliteError {
  constructor() {
    // With the code of SQLite, the driver treats it as any error that may depend on the data.
    super('ABORTED', 'the function gave up', { details: { sqliteCode: 4 } })
  }
}

/** Reads the last rows of the journal, where uncommitted writes would appear. */
export async function readTail(
  query: (sql: string) => Promise<readonly Row[]>,
): Promise<JournalPart> {
  const sql = `select rowid as place, number from journal order by rowid desc limit ${TAIL_ROWS}`
  const rows = (await query(sql)).toReversed()
  return {
    from: Number(rows[0]?.['place'] ?? 1),
    numbers: rows.map((row) => Number(row['number'])),
  }
}

export async function readList(tx: Transaction, key: number): Promise<number[]> {
  return toValues(await tx.query(LIST, [key]))
}

function toValues(rows: readonly Row[]): number[] {
  return rows.map((row) => Number(row['value']))
}

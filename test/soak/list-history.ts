// The history of the transactions on lists, which is checked for strict serializability while it grows.
//
// Each transaction uses only the lists of one epoch. So an epoch is one object whose operations are
// transactions, and the history is linearizable if that of each object is (Herlihy and Wing, 1990,
// theorem 1). An epoch is checked and deleted when its calls have returned.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Database, sql } from 'quorumlite'
import { checkListAppend, type ListStep, type ListTransaction } from '../checkers/list-append.ts'
import type { SeededRandom } from '../sim/random.ts'
import type { ListRequest } from './application.ts'
import type { Journal } from './journal.ts'

const CALLS_PER_EPOCH = 300
const LISTS = 8

export class ListHistory {
  readonly #db: Database
  readonly #journal: Journal
  #calls: Promise<ListTransaction>[] = []
  #epoch = 1
  #lastValue = 0
  #checking = Promise.resolve()

  constructor(db: Database, journal: Journal) {
    this.#db = db
    this.#journal = journal
  }

  /** Makes one random transaction with `send`. Without `mayMix`, it has a single step. */
  async transact(
    random: SeededRandom,
    kind: 'write' | 'read',
    mayMix: boolean,
    send: (request: ListRequest) => Promise<readonly ListStep[]>,
  ): Promise<void> {
    const length = mayMix && random.chance(0.5) ? 3 : 1
    const appendsAt = kind === 'write' ? random.below(length) : -1
    const steps = Array.from({ length }, (_, i): ListStep => {
      const key = random.below(LISTS)
      const appends = i === appendsAt || (kind === 'write' && random.chance(0.3))
      return appends
        ? { kind: 'append', key, value: ++this.#lastValue }
        : { kind: 'read', key, values: [] }
    })
    const tag = random.chance(0.1) ? ` -- ${this.#epoch} ${this.#calls.length}` : ''
    const call = this.#record(kind, steps, () => send({ epoch: this.#epoch, steps, tag }))
    if (this.#calls.push(call) >= CALLS_PER_EPOCH) void this.endEpoch()
    await call
  }

  /** Resolves when all transactions so far have been checked. */
  endEpoch(): Promise<void> {
    const [epoch, calls] = [this.#epoch++, this.#calls]
    this.#calls = []
    const check = async (): Promise<void> => this.#check(epoch, await Promise.all(calls))
    return (this.#checking = this.#checking.then(check).catch((error: unknown) => {
      this.#journal.violate(`epoch ${epoch} could not be checked: ${String(error)}`)
    }))
  }

  async #record(
    kind: 'write' | 'read',
    planned: ListStep[],
    send: () => Promise<readonly ListStep[]>,
  ): Promise<ListTransaction> {
    const call = performance.now()
    try {
      const steps = await send()
      const end = performance.now()
      this.#journal.latencies[kind].push(end - call)
      this.#journal.count(`${kind}s`)
      return { call, return: end, steps, outcome: 'committed' }
    } catch (error) {
      const isOpen = this.#journal.fail('a transaction', error)
      const steps = planned.filter((it) => it.kind === 'append')
      return {
        call,
        return: isOpen ? Infinity : performance.now(),
        steps,
        outcome: isOpen ? 'open' : 'aborted',
      }
    }
  }

  async #check(epoch: number, history: ListTransaction[]): Promise<void> {
    const call = performance.now()
    const rows = await this.#db.query<{ list: number; value: number }>(
      sql`select list, value from item where epoch = ${epoch} order by rowid`,
    )
    const steps = Array.from({ length: LISTS }, (_, key): ListStep => {
      return {
        kind: 'read',
        key,
        values: rows.filter(({ list }) => list === key).map(({ value }) => value),
      }
    })
    history.push({ call, return: performance.now(), steps, outcome: 'committed' })
    const violations = checkListAppend(history)
    for (const text of violations)
      this.#journal.violate(`epoch ${epoch} is not strictly serializable: ${text}`)
    if (violations.length > 0)
      writeFileSync(join(this.#journal.directory, `epoch-${epoch}.json`), JSON.stringify(history))
    this.#journal.count('transactions checked', history.length - 1)
    // The write of a killed process may come after the end of its epoch.
    await this.#db.execute(sql`delete from item where epoch <= ${epoch}`)
  }
}

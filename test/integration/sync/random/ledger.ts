// The application of the random test, and a model of it in plain JavaScript. Each mutation writes
// itself into a journal, so a state says from which mutations it claims to result.

import { defineMutations, type MutationContext, type MutationTransaction } from '@quorumlite/sync'

export interface Step {
  /** The device that has made it. */
  readonly device: number
  /** The login with which it was made. */
  readonly user: string
  /** Its place among the mutations that this device has queued, from 1. */
  readonly number: number
  readonly kind: 'open' | 'close' | 'book' | 'cancel' | 'pay'
  readonly wallet: number
  /** A seat, or the wallet that is paid. */
  readonly target: number
  readonly amount: number
}

export interface LedgerState {
  readonly wallets: [id: number, balance: number][]
  readonly bookings: [seat: number, wallet: number][]
  /** What the triggers have counted. */
  readonly totals: [booked: number, cancelled: number]
}

export interface Observation extends LedgerState {
  readonly journal: [step: Step, side: MutationContext['side']][]
}

const BOOKING_COLUMNS =
  'id text primary key, seat integer not null unique, wallet integer not null references wallet on delete cascade'
const TRIGGERS = `
  create trigger count_booked after insert on booking begin update totals set booked = booked + 1; end;
  create trigger count_cancelled after delete on booking begin update totals set cancelled = cancelled + 1; end`

export const TABLES: string[] = ['wallet', 'booking', 'totals', 'journal']
export const SCHEMA: string = `
  create table wallet (id integer primary key, balance integer not null check (balance >= 0));
  create table booking (${BOOKING_COLUMNS});
  create table totals (booked, cancelled);
  create table journal (id integer primary key, position integer not null, step text not null, side text not null);
  create table hidden (value);
  insert into totals values (0, 0);
  ${TRIGGERS}`

/** Changes of the schema that do not change what a mutation does. `n` is a number that is new. */
export const MIGRATIONS: readonly ((n: number) => string)[] = [
  (n) => `alter table wallet add column extra_${n} default ${n}`,
  (n) =>
    `alter table totals add column a_${n}; update totals set a_${n} = ${n}; alter table totals rename a_${n} to b_${n}`,
  (n) => `drop index if exists by_wallet; create index by_wallet on booking (wallet, seat + ${n})`,
  (n) => `create table hidden_${n} as select * from journal`,
  () => `create table rebuilt (${BOOKING_COLUMNS}); insert into rebuilt select * from booking;
    drop table booking; alter table rebuilt rename to booking; ${TRIGGERS}`,
]

/** Reads all of an `Observation` in one statement, as JSON. */
export const OBSERVE: string = `json_object(
  'wallets', json((select json_group_array(json_array(id, balance)) from (select * from wallet order by id))),
  'bookings', json((select json_group_array(json_array(seat, wallet)) from (select * from booking order by seat))),
  'totals', json((select json_array(booked, cancelled) from totals)),
  'journal', json((select json_group_array(json_array(json(step), side)) from (select * from journal order by position))))`

/** The position is the order of the commits. The generated key is not, because the server reserves it. */
const RECORD = 'insert into journal (position, step, side) select count(*), ?, ? from journal'

export const mutations = defineMutations({
  async step(tx: MutationTransaction, step: Step, { side, user, reject }: MutationContext) {
    if (user !== step.user) reject('this step has run for another user')
    const { kind, wallet, target, amount } = step
    const change = async (sql: string, ...params: (string | number)[]): Promise<void> => {
      if ((await tx.execute(sql, params)).changes === 0) reject('there is no such row')
    }
    const add = (id: number, sum: number): Promise<void> =>
      change('update wallet set balance = balance + ? where id = ?', sum, id)
    await change(RECORD, JSON.stringify(step), side)
    if (kind === 'open')
      await change('insert or rollback into wallet (id, balance) values (?, 100)', wallet)
    if (kind === 'close') await change('delete from wallet where id = ?', wallet)
    if (kind === 'cancel') await change('delete from booking where seat = ?', target)
    if (kind === 'book')
      await change(
        'insert into booking values (?, ?, ?)',
        `${step.device}-${step.number}`,
        target,
        wallet,
      )
    if (kind === 'pay') await add(target, amount)
    if (kind === 'book' || kind === 'pay') await add(wallet, -amount)
  },
})

export class LedgerModel {
  readonly #balances = new Map<number, number>()
  readonly #seats = new Map<number, number>()
  #booked = 0
  #cancelled = 0

  get state(): LedgerState {
    const sorted = (map: Map<number, number>): [number, number][] =>
      [...map].toSorted(([a], [b]) => a - b)
    return {
      wallets: sorted(this.#balances),
      bookings: sorted(this.#seats),
      totals: [this.#booked, this.#cancelled],
    }
  }

  /** Returns false, and changes nothing, if the mutation fails in this state. */
  apply({ kind, wallet, target, amount }: Step): boolean {
    const [balances, seats] = [this.#balances, this.#seats]
    const balance = balances.get(wallet)
    if (kind === 'cancel') return this.#cancel(target)
    if (kind === 'open') return balance === undefined && !!balances.set(wallet, 100)
    if (balance === undefined) return false
    if (kind === 'close') {
      for (const [seat, owner] of seats) if (owner === wallet) this.#cancel(seat)
      return balances.delete(wallet)
    }
    if (kind === 'pay' && target === wallet) return true
    if (balance < amount || (kind === 'book' ? seats.has(target) : !balances.has(target)))
      return false
    balances.set(wallet, balance - amount)
    if (kind === 'pay') return !!balances.set(target, balances.get(target)! + amount)
    seats.set(target, wallet)
    this.#booked++
    return true
  }

  #cancel(seat: number): boolean {
    if (!this.#seats.delete(seat)) return false
    this.#cancelled++
    return true
  }
}

// Ordinary habits of applications that could cost them the calling thread. The baseline `control` has
// the same effect on the data without the habit.

import { randomInt } from 'node:crypto'
import type { Client, Database, Transaction } from 'quorumlite'
import { QuorumliteClient } from '../clients/quorumlite-client.ts'
import { createOrderTables, CUSTOMERS, SavedOrders } from './save.ts'
import { expectEqual, ownCallers, type StartWorkload, type WorkloadContext } from './workload.ts'

export type Habit = 'a caught constraint error' | 'executeMany' | '5,000 SQL texts' | '200 tenants'

const TEXTS = 5_000
const TENANTS = 200

/** Each transaction reads a customer, and inserts an order with two items. */
export function transactionsWith(habit: Habit, callers: number): StartWorkload {
  return async (context) => {
    const { table, share } = context
    const active = activeHabit(habit, context)
    const tenants = (await openTenants(habit, context)).map((database) => ({
      database,
      orders: new SavedOrders(new QuorumliteClient(database), table, share.index),
    }))
    const run = async (tx: Transaction): Promise<number> => {
      const customer = await readCustomer(tx, table, active)
      if (habit === 'a caught constraint error') await insertAgain(tx, table, customer, active)
      const insertOrder = `INSERT INTO ${table}_order(customer,process) VALUES(?,?)`
      const id = Number((await tx.execute(insertOrder, [customer, share.index])).lastInsertRowid)
      const insertItem = `INSERT INTO ${table}_item(parent,amount) VALUES(?,?)`
      const items = [1, 2].map((amount) => [id, amount])
      if (active === 'executeMany') await tx.executeMany(insertItem, items)
      else for (const item of items) await tx.execute(insertItem, item)
      return id
    }
    const call = async (): Promise<void> => {
      const { database, orders } = anyOf(tenants)
      orders.add(await database.transaction(run))
    }
    return {
      callers: ownCallers(context, callers, call),
      async verify() {
        for (const { orders } of tenants) await orders.verify()
      },
    }
  }
}

/** One caller reads customers, outside of transactions. */
export function queriesWith(habit: Habit): StartWorkload {
  return async (context) => {
    const active = activeHabit(habit, context)
    const databases = await openTenants(habit, context)
    return { callers: [() => readCustomer(anyOf(databases), context.table, active)] }
  }
}

function activeHabit(habit: Habit, { contestant }: WorkloadContext): Habit | undefined {
  return contestant === 'control' ? undefined : habit
}

/** Returns databases of this load alone, which the first process creates. */
async function openTenants(habit: Habit, context: WorkloadContext): Promise<Database[]> {
  const { table, share, embedded } = context
  const client =
    embedded?.client ?? (((await context.connect()) as QuorumliteClient).database as Client)
  const count = activeHabit(habit, context) === '200 tenants' ? TENANTS : 1
  const copies = Array.from({ length: count - 1 }, (_, i) => `${table}-${i}`)
  if (share.index === 0) {
    await client.createDatabase(table)
    await createOrderTables(new QuorumliteClient(client.database(table)), table)
    for (const name of copies) await client.copyDatabase(table, name)
  }
  return [table, ...copies].map((name) => client.database(name))
}

/** Reads a random customer, and returns its id. */
async function readCustomer(
  source: Pick<Transaction, 'query'>,
  table: string,
  active: Habit | undefined,
): Promise<number> {
  const id = randomInt(CUSTOMERS)
  const alias = `c${active === '5,000 SQL texts' ? randomInt(TEXTS) : 0}`
  const rows = await source.query(`SELECT * FROM ${table}_customer ${alias} WHERE id=?`, [id])
  expectEqual('the number of customers with one id', rows.length, 1)
  return id
}

/** Inserts a customer that exists, as "find or create" does. */
async function insertAgain(
  tx: Transaction,
  table: string,
  id: number,
  active: Habit | undefined,
): Promise<void> {
  const insert = `INSERT INTO ${table}_customer VALUES(?,'again')`
  try {
    const { changes } = await tx.execute(active ? insert : `${insert} ON CONFLICT DO NOTHING`, [id])
    expectEqual('the number of duplicates', changes, 0)
  } catch (error) {
    // The build of `--base` has an error class of its own.
    if ((error as { code?: unknown }).code !== 'CONSTRAINT_PRIMARYKEY') throw error
  }
}

function anyOf<T>(values: readonly T[]): T {
  return values[randomInt(values.length)] as T
}

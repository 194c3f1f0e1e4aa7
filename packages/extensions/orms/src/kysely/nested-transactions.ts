// Lets migrations call `db.transaction()` inside the Migrator's transaction, by using savepoints.
//
// With Kysely's SqliteDialect the Migrator opens no transaction, so migrations written for SQLite
// call `db.transaction()` themselves. With this dialect their `db` is already a Transaction, on
// which Kysely refuses that call. A dialect cannot change Kysely's class, so the method is replaced
// on the objects of one Migrator run.

import { CompiledQuery, type Kysely, type Transaction, type TransactionBuilder } from 'kysely'

type Work<T> = (trx: Transaction<unknown>) => Promise<T>

/** One name serves all levels of nesting, because SQLite uses the innermost savepoint of a name. */
const SAVEPOINT = 'quorumlite_nested_migration'

/** `db` is the Migrator's transaction, or the connection on which it is about to open one. */
export function allowNestedTransactions(db: Kysely<unknown>): void {
  if (db.isTransaction) return void withNesting(db as Transaction<unknown>)
  const createBuilder = db.transaction.bind(db)
  db.transaction = () => {
    const builder = createBuilder()
    const execute = builder.execute.bind(builder)
    builder.execute = <T>(work: Work<T>) => execute((trx) => work(withNesting(trx)))
    return builder
  }
}

function withNesting(trx: Transaction<unknown>): Transaction<unknown> {
  const builder = {
    setAccessMode: () => builder,
    setIsolationLevel: () => builder,
    execute: <T>(work: Work<T>) => runNested(trx, work),
  } as unknown as TransactionBuilder<unknown>
  return Object.assign(trx, { transaction: () => builder })
}

async function runNested<T>(trx: Transaction<unknown>, work: Work<T>): Promise<T> {
  const send = (command: string): Promise<unknown> =>
    trx.executeQuery(CompiledQuery.raw(`${command} ${SAVEPOINT}`))
  await send('savepoint')
  try {
    const result = await work(trx)
    await send('release')
    return result
  } catch (error) {
    // These two statements fail only if the whole transaction has ended, which its next statement
    // reports.
    await send('rollback to')
      .then(() => send('release'))
      .catch(() => undefined)
    throw error
  }
}

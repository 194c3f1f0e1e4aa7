export function openTransaction(database, options) {
  const run = (work, readOnly) =>
    database.transaction((tx) => work(operationsOn(tx)), transactionOptions(options, readOnly))
  return toTool(database, options, run)
}

export function openBegin(database, options) {
  return toTool(database, options, async (work, readOnly) => {
    const tx = await database.begin(transactionOptions(options, readOnly))
    try {
      const result = await work(operationsOn(tx))
      await tx.commit()
      return result
    } finally {
      await tx[Symbol.asyncDispose]()
    }
  })
}

/** An adapter drops these two defaults for a read-only transaction. A direct call rejects them. */
function transactionOptions(options, readOnly) {
  return readOnly ? { ...options, readOnly, long: false, concurrent: false } : options
}

function toTool(database, options, run) {
  return {
    pool: operationsOn(database, options),
    transaction: (work) => run(work, false),
    readOnly: (work) => run(work, true),
    close() {},
  }
}

function operationsOn(db, options) {
  return {
    find: async (id) => (await db.query('select n from item where id = ?', [id], options))[0]?.n,
    create: (id, n) => db.execute('insert into item (id, n) values (?, ?)', [id, n], options),
    update: (id, n) => db.execute('update item set n = ? where id = ?', [n, id], options),
    query: (sql) => db.query(sql, [], options),
    execute: (sql) => db.execute(sql, [], options),
  }
}

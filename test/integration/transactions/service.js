// A service that runs the transactions of its parent. Its argument is the options of `open`, as JSON.
// With `isRemote`, it uses `connect` instead.

import { execFileSync } from 'node:child_process'
import { connect, open } from 'quorumlite'

process.once('disconnect', () => process.exit(1))
const { isRemote, ...options } = JSON.parse(process.argv[2])
const ql = isRemote ? undefined : await open(options)
const client =
  ql?.client ??
  (await connect({ ...options.client, addresses: options.peers, secret: options.secret }))
const { db = client, cluster, node } = ql ?? {}
// Hidden rowids are in commit order. Reserved keys are not, so those of `receipt` only have to stay.
await db.execute(`create table if not exists item (list integer, value integer);
  create index if not exists item_of_list on item (list);
  create table if not exists receipt (id integer primary key autoincrement, value integer)`)

const FAULTS = {
  kill: () => process.kill(process.pid, 'SIGKILL'),
  freeze: () => process.kill(process.pid, 'SIGSTOP'),
  'cut off': () => execFileSync('ip', ['link', 'set', 'eth0', 'down']),
}

const commands = {
  /** Returns the steps with what they have read. `fault` strikes after the first one. */
  transact: ({ steps, rollsBack, readOnly, concurrent, fault }) =>
    db.transaction(
      async (tx) => {
        for (const step of steps) {
          if (step.kind === 'append') {
            await tx.execute('insert into item values (?, ?)', [step.key, step.value])
            const sql = 'insert into receipt (value) values (?)'
            step.receipt = (await tx.execute(sql, [step.value])).lastInsertRowid
          } else {
            const sql = 'select value from item where list = ? order by rowid'
            step.values = (await tx.query(sql, [step.key])).map(({ value }) => value)
            // The parent learns of each read at once, because the transaction may still fail.
            process.send({ seen: [...steps.filter(({ kind }) => kind === 'append'), step] })
          }
          if (!fault || step !== steps[0]) continue
          await new Promise((resolve) => process.send('striking', resolve))
          FAULTS[fault]()
        }
        if (rollsBack) await tx.rollback()
        return steps
      },
      { readOnly, concurrent },
    ),
  items: () => db.query('select list, value from item order by rowid').then((rows) => [...rows]),
  receipts: () =>
    db.query('select value, id from receipt', [], { values: true }).then((rows) => [...rows]),
  leads: async () => (await client.waitForLeader()) === node?.nodeId,
  /** The counters of the node, or null if this process does not run it. */
  async counters() {
    if (!ql) return null
    try {
      db.local.query('select 1')
    } catch (error) {
      if (error.message.includes('db.local is unavailable')) return null
    }
    const text = await ql.metrics('prometheus')
    const read = (name) =>
      Number(new RegExp(`^quorumlite_${name}_total\\S* (\\d+)`, 'm').exec(text)[1])
    return { local: read('local_transactions'), mismatches: read('local_transaction_mismatches') }
  },
  resign: () => cluster.transferLeadership().then(() => undefined),
}
process.on('message', ({ id, name, argument }) =>
  commands[name](argument).then(
    (result) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
)
process.send({ id: 0 })

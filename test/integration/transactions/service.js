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
await db.execute(`create table if not exists item (
  id integer primary key autoincrement, list integer, value integer);
  create index if not exists item_of_list on item (list)`)

const FAULTS = {
  kill: () => process.kill(process.pid, 'SIGKILL'),
  freeze: () => process.kill(process.pid, 'SIGSTOP'),
  'cut off': () => execFileSync('ip', ['link', 'set', 'eth0', 'down']),
}

const commands = {
  /** Returns the steps with what they have read. `fault` strikes after the first one. */
  transact: ({ steps, rollsBack, readOnly, fault }) =>
    db.transaction(
      async (tx) => {
        for (const step of steps) {
          if (step.kind === 'append')
            await tx.execute('insert into item (list, value) values (?, ?) returning id', [
              step.key,
              step.value,
            ])
          else {
            const rows = await tx.query('select value from item where list = ? order by id', [
              step.key,
            ])
            step.values = rows.map(({ value }) => value)
          }
          if (!fault || step !== steps[0]) continue
          await new Promise((resolve) => process.send('striking', resolve))
          FAULTS[fault]()
        }
        if (rollsBack) await tx.rollback()
        return steps
      },
      { readOnly },
    ),
  items: () => db.query('select list, value from item order by id').then((rows) => [...rows]),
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

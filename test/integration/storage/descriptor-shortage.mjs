// A service that uses up its file descriptors while it writes. It prints what it has observed.

import { closeSync, openSync } from 'node:fs'
import { until, untilSucceeds } from '@quorumlite/harness/wait'
import { open } from 'quorumlite'

const [dataDir, scenario] = process.argv.slice(2)
const ROW_BYTES = 200_000
const FILL = `insert into t with recursive n(i) as (values (1) union all select i + 1 from n where i < ?)
  select ? + i, randomblob(${ROW_BYTES}) from n`
const SLOW_READ = `with recursive n(i) as (values (1) union all select i + 1 from n where i < 300000)
  select count(*) from n`

const hints = new Set()
const record = ({ hint }, message) => hints.add(`${message} ${hint ?? ''}`)
const logger = { debug() {}, info() {}, warn: record, error: record }
const limits = scenario === 'checkpoints' ? { checkpointLogBytes: ROW_BYTES } : {}
const start = () =>
  open({ dataDir, bootstrap: true, logger, limits, client: { outcomeGraceMs: 100 } })

let ql = await start()
await ql.db.execute('create table t (id integer primary key, data)')
const acknowledged = []
const refused = []
const unknown = []

/** Resolves with whether the insert was acknowledged. */
async function insert(count) {
  const first = (acknowledged.length + refused.length + unknown.length) * 1_000
  try {
    await ql.db.execute(FILL, [count, first], { timeoutMs: 700 })
    acknowledged.push(first + 1)
    return true
  } catch (error) {
    hints.add(error.hint)
    ;(error.outcome === 'unknown' ? unknown : refused).push(first + 1)
    return false
  }
}

const SCENARIOS = {
  /** Writes until the journal or LevelDB needs a new file. */
  async writes() {
    for (let i = 0; i < 100; i++) if (!(await insert(2))) break
  },
  /** The journal's files are open, and LevelDB is the first to need a new one. */
  async checkpoints() {
    for (let i = 0; i < 25; i++) if (!(await insert(1))) break
    await until(() => !ql.health().ready, 'a failed checkpoint')
  },
  /** A long write needs a thread and scratch files, and a slow read needs a thread. */
  async threads() {
    await insert(150)
    await ql.db.query(SLOW_READ, [], { timeoutMs: 300 }).catch((error) => hints.add(error.hint))
  },
  /** After a restart, LevelDB has not opened its tables yet. */
  async reads() {
    const sql = 'select sum(length(hex(data))) from t'
    try {
      ql.db.local.get(sql)
    } catch (error) {
      hints.add(error.hint)
    }
    await ql.db.query(sql, [], { timeoutMs: 300 }).catch((error) => hints.add(error.hint))
  },
}

if (scenario === 'reads') {
  await ql.db.execute(FILL, [60, -1_000])
  await ql.close()
  ql = await start()
}
ql.db.local.get('select 1')
let failure
void ql.failed.then((error) => (failure = error.message))

// Descriptors that the node releases are taken as well.
const held = []
const exhaust = () => {
  try {
    for (;;) held.push(openSync('/dev/null'))
  } catch {}
}
exhaust()
const timer = setInterval(exhaust, 1)
await SCENARIOS[scenario]()
clearInterval(timer)
for (const descriptor of held) closeSync(descriptor)

await ql.db.execute('insert into t values (0, 0)')
await ql.db.local.waitFor()
const local = await untilSucceeds(
  () => ql.db.local.get('select count(*) as n from t where id = 0').n,
)
await ql.close()

ql = await start()
const ids = new Set((await ql.db.query('select id from t')).map(({ id }) => id))
const [{ integrity_check: integrity }] = await ql.db.query('pragma integrity_check')
await ql.close()
const lost = acknowledged.filter((id) => !ids.has(id))
const phantom = refused.filter((id) => ids.has(id))
console.log(JSON.stringify({ failure, local, lost, phantom, integrity, hints: [...hints] }))

// For local-reads.test.ts: a service with an embedded node that sends short reads. Prints the results as JSON.
import { open } from 'quorumlite'

const dataDir = process.argv[2]
const ql = await open({ dataDir, bootstrap: true })
const { db } = ql
await db.execute('create table item (id integer primary key, value)')
await db.execute("insert into item values (1, 'one'), (2, x'0102'), (3, 9007199254740993)")
const stale = { consistency: 'stale' }
const SELECT = 'select value from item where id = ?'

/** The result of a read, and whether it was available in the same turn of the event loop. */
const read = async (sql, params, options = stale, database = db) => {
  let isLater = false
  setImmediate(() => (isLater = true))
  const answer = await database.query(sql, params, options).then(
    (rows) => rows.map((row) => Object.values(row)),
    ({ code }) => code,
  )
  const wasImmediate = !isLater
  await new Promise(setImmediate)
  return { answer, wasImmediate }
}
/** Repeats a read until it is immediate, because a loaded machine may exceed the budget at times. */
const twice = async (...query) => {
  const first = await read(...query)
  let second = await read(...query)
  for (let i = 0; i < 12 && !second.wasImmediate; i++) second = await read(...query)
  return { first: first.answer, second: second.answer, wasImmediate: second.wasImmediate }
}

// The first linearizable reads make the node ask for a lease.
while (!(await read(SELECT, [1], {})).wasImmediate);

const seen = {
  text: await twice(SELECT, [1]),
  blob: await twice(SELECT, [2]),
  integer: await twice(SELECT, [3]),
  bigint: await twice(SELECT, [3], { ...stale, integers: 'bigint' }),
  none: await twice(SELECT, [4]),
  linearizable: await twice(SELECT, [1], {}),
  bounded: await twice(SELECT, [1], { ...stale, maxStalenessMs: 60_000 }),
  session: await twice(SELECT, [1], { consistency: 'session' }),
  counted: await twice('select count(*) from item', []),
  long: await twice(
    'with n(i) as (select 1 union all select i + 1 from n where i < 100000) select max(i) from n',
    [],
  ),
  large: await twice(SELECT, [1], { ...stale, rowsBytesMax: 1 }),
  aborted: await twice(SELECT, [1], { ...stale, signal: AbortSignal.abort() }),
  wrong: await twice('select value from nothing where id = ?', [1]),
  unbound: await twice(SELECT, []),
  writing: await twice("insert into item values (9, 'nine')", []),
}

// What a caller does to a result must not change later results.
const PAIR = 'select value, id from item where id = 1'
for (let i = 0; i < 12; i++) {
  const { columns, position } = await db.query(PAIR)
  columns.sort()
  Reflect.set(position, 'index', position.index + 1000)
}
seen.afterChanges = (await db.query(PAIR, [], { consistency: 'session' }))[0]

// A database is dropped, and created again with the same name.
const other = ql.database('other')
const lives = []
for (const value of ['first', 'second']) {
  await ql.client.createDatabase('other')
  await other.execute('create table item (id integer primary key, value)')
  await other.execute('insert into item values (1, ?)', [value])
  lives.push((await twice(SELECT, [1], stale, other)).second)
  await ql.client.dropDatabase('other')
  lives.push((await read(SELECT, [1], stale, other)).answer)
}

// A caller that always reads again must not block the event loop.
let timers = 0
const timer = setInterval(() => timers++, 1)
while (timers < 10) await db.query(SELECT, [1], stale)
clearInterval(timer)

// The metrics count a query once, whichever thread answers it.
const totals = async () => {
  const { metrics } = await ql.metrics()
  const find = (name, label, value) =>
    metrics[`quorumlite_${name}`].samples.find(({ labels }) => labels[label] === value)
  return {
    usage: find('usage_reads_total', 'database', 'main').value,
    durations: find('request_duration_seconds', 'kind', 'query').buckets.at(-1),
    here: find('short_queries_total', 'path', 'calling_thread').value,
  }
}
const before = await totals()
for (let i = 0; i < 100; i++) await db.query(SELECT, [1], stale)
const after = await totals()
const measured = {
  usage: after.usage - before.usage,
  durations: after.durations - before.durations,
  hasLocalQueries: after.here > before.here,
}

await ql.close()
const closed = (await read(SELECT, [1])).answer
console.log(
  JSON.stringify({ ...seen, lives, measured, closed }, (_, value) =>
    typeof value === 'bigint' ? `${value}n` : value instanceof Uint8Array ? [...value] : value,
  ),
)

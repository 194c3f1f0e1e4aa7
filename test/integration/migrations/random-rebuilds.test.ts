// Random rebuilds also run on plain SQLite, where trying the table out shows what they lose.
import { DatabaseSync } from 'node:sqlite'
import { migrate } from '@quorumlite/migrations'
import { createSeededRandom } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 45, nodes: 1 })

const PRICE = '123456789012345678.90'
const UNIQUE_INDEX = (column: string) => `create unique index one on t (${column})`
const TRIGGER = 'create trigger noted after insert on t begin insert into log values (1); end'

function drawRebuild(seed: number) {
  const random = createSeededRandom(seed)
  const oneOf = <const T>(...all: T[]): T => all[Math.floor(random.next() * all.length)]!
  const omits = () => oneOf(false, false, false, false, true)
  const id = oneOf('integer primary key autoincrement', 'text primary key')
  const unique = oneOf('none', 'inline', 'index')
  const [hasTrigger, hasSearch, strict] = [
    oneOf(true, false),
    oneOf(true, false),
    oneOf('', 'strict'),
  ]
  const setup = `create table log (n);
    create table t (id ${id}, email text ${unique === 'inline' ? 'unique' : ''},
      price text collate decimal, body text) ${strict};
    insert into t values (1, 'a', '1', 'alpha'), (2, 'b', '${PRICE}', 'beta'), (3, 'c', '3', 'gamma'), (4, 'd', '4', 'x');
    delete from t where ${oneOf('id = 4', 'id in (1, 4)', 'id in (1, 4)', 'true')};
    ${unique === 'index' ? UNIQUE_INDEX('email') : ''}; ${hasTrigger ? TRIGGER : ''};
    ${hasSearch ? "create virtual table f using fts5 (body, content = t); insert into f (f) values ('rebuild')" : ''}`

  const email = oneOf('email', 'email', 'address', undefined)
  const price = oneOf('price', 'amount')
  const nextUnique = omits() ? 'none' : oneOf('inline', 'index')
  const priceType = omits() ? oneOf('real', strict ? 'real' : 'numeric') : 'text collate decimal'
  const priceValue = oneOf('price', 'coalesce(price, 0)')
  const columns = `(id ${id}, ${email ? `${email} text ${nextUnique === 'inline' ? 'unique' : ''},` : ''}
    ${price} ${priceType}, body text not null)
    ${omits() ? '' : strict}`
  const rowid = id.startsWith('text') && !omits() ? ['rowid'] : []
  const into = [...rowid, 'id', email ?? [], price, 'body'].flat().join()
  const values = [
    'id',
    email ? oneOf('email', ...(email === 'email' ? ['lower(email)'] : [])) : [],
    priceValue,
    'body',
  ].flat()
  const fill = (target: string, source: string, key = 'rowid') => {
    const list = [...rowid.map(() => key), ...values].join()
    return oneOf(
      `insert into ${target} (${into}) select ${list} from ${source}`,
      `with q as (select ${key} as k, * from ${source}) insert into ${target} (${into}) select ${[...rowid.map(() => 'k'), ...values].join()} from q`,
    )
  }
  const other = oneOf('new_t', 'zebra', '"a b"')
  const mode = oneOf('script', 'migration', 'long transaction', 'separate requests')
  const temp = mode === 'separate requests' ? '' : oneOf('', 'temp')
  const shape = oneOf(
    [
      `create table ${other} ${columns}`,
      fill(other, 't'),
      'drop table t',
      `alter table ${other} rename to t`,
    ],
    [
      `alter table t rename to ${other}`,
      `create table t ${columns}`,
      fill('t', other),
      `drop table ${other}`,
    ],
    [
      `create ${temp} table ${other} as select rowid as r, * from t`,
      'drop table t',
      `create table t ${columns}`,
      fill('t', other, 'r'),
      `drop table ${other}`,
    ],
  )
  const dropsIndex = unique === 'index' && oneOf(false, false, true)
  const trigger = hasTrigger && !omits() ? oneOf('create', 'drop') : undefined
  const refills = hasSearch && oneOf(false, false, true)
  const steps = [
    dropsIndex && 'drop index one',
    trigger === 'drop' && 'drop trigger noted',
    ...shape,
    email && nextUnique === 'index' && UNIQUE_INDEX(email),
    trigger === 'create' && TRIGGER,
    refills && "insert into f (f) values ('rebuild')",
  ].filter((it) => typeof it === 'string')

  const isPriceKept = price === 'price' || priceValue === 'price'
  /** Tries the rebuilt table out. */
  const findLosses = (db: DatabaseSync): string[] => {
    const has = (sql: string) => db.prepare(sql).all().length > 0
    const hadRows = has('select 1 from t')
    const isFound =
      !hasSearch ||
      has(
        "select 1 from f where f match 'gamma' and rowid in (select rowid from t where body = 'gamma')",
      )
    db.exec(
      `delete from log; insert or ignore into t (id, ${email ?? price}, body) values (8, '7', ''), (9, '7', '')`,
    )
    return [
      hasTrigger && trigger !== 'drop' && !has('select 1 from log') && 'trigger noted',
      unique !== 'none' && email && !dropsIndex && has('select 1 from t where id = 9') && '(email)',
      isPriceKept && !priceType.includes('decimal') && 'the type',
      hadRows && !has(`select 1 from t where cast(${price} as text) = '${PRICE}'`) && 'digits',
      hadRows && !isFound && 'rowids',
      strict !== '' && !has("select 1 from pragma_table_list('t') where strict") && 'STRICT',
    ].filter((it) => typeof it === 'string')
  }
  // A request cannot know what the following ones will restore.
  const restoresLater =
    trigger === 'create' || refills || (email && unique === 'inline' && nextUnique === 'index')
  const keptColumn =
    mode === 'separate requests' && unique === 'index' && !dropsIndex ? email : undefined
  return {
    setup,
    steps,
    mode,
    findLosses,
    restoresLater,
    keptColumn,
    counts: id.startsWith('integer'),
  }
}

function run(mode: string, steps: readonly string[], allowsLoss: boolean): Promise<unknown> {
  const pragma = allowsLoss ? ["pragma quorumlite_overrides = 'allow-loss'"] : []
  if (mode === 'migration') {
    const overrides = { 1: allowsLoss ? (['allow-loss'] as const) : [] }
    return migrate(on.db, [{ name: '1', sql: steps.join(';') }], { baseline: 'none', overrides })
  }
  const inTurn = async (target: Pick<typeof on.db, 'execute'>, all: readonly string[]) => {
    for (const sql of all) await target.execute(sql)
  }
  if (mode === 'script') return on.db.execute([...pragma, ...steps].join(';'))
  if (mode === 'separate requests')
    return inTurn(
      on.db,
      steps.map((sql) => [...pragma, sql].join(';')),
    )
  return on.db.transaction((tx) => inTurn(tx, [...pragma, ...steps]), { long: true })
}

test.each(seeds(scaled(80, { nightly: 3000 })))(
  'is refused exactly if it loses something: %i',
  async (seed) => {
    const { setup, steps, mode, findLosses, restoresLater, keptColumn, counts } = drawRebuild(seed)
    const story = [setup, mode, ...steps].join('\n')
    using reference = new DatabaseSync(':memory:')
    reference.exec([setup, ...steps].join(';').replaceAll('collate decimal', ''))
    const rowsSql = 'select rowid as r, id, body from t order by 1'
    const rows = reference.prepare(rowsSql).all().map(Object.values)
    const losses = findLosses(reference).filter((it) => !keptColumn || it !== '(email)')

    await on.execute(setup)
    const schema = await on.rows('select sql from sqlite_schema')
    const error = await on.run(run(mode, steps, false)).then(
      () => undefined,
      (it: Error) => it,
    )
    if (mode === 'separate requests') {
      if (!restoresLater || losses.length > 0) expect(Boolean(error), story).toBe(losses.length > 0)
      if (error) return expect(error, story).toMatchObject({ code: 'STATEMENT_REFUSED' })
    } else if (losses.length > 0) {
      const named = ['trigger noted', '(email)', 'the type', 'digits', 'rowids', 'STRICT']
      expect(
        named.filter((it) => error?.message.includes(it)),
        story,
      ).toEqual(losses)
      expect(await on.rows('select sql from sqlite_schema'), story).toEqual(schema)
      await on.run(run(mode, steps, true))
    } else expect(error, story).toBeUndefined()
    expect(await on.rows(rowsSql), story).toEqual(rows)
    if (keptColumn) {
      const twice = `insert into t (id, ${keptColumn}, body) values (8, '7', ''), (9, '7', '')`
      await expect(on.execute(twice), story).rejects.toMatchObject({ code: 'CONSTRAINT_UNIQUE' })
    }
    if (!counts) return
    const { lastInsertRowid } = await on.execute("insert into t (body) values ('')")
    expect(lastInsertRowid, story).toBe(5)
  },
)

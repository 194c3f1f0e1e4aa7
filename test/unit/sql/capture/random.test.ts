// A copy plus the feed equals the database, and clients see the same as without the feed.

import { createSeededRandom, type Random, randomInteger } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import {
  quote,
  type RandomRequest,
  RandomSql,
  type RandomTable,
  TABLES_SQL,
} from '../../../support/random-sql.ts'
import { scaled } from '../../../support/scale.mjs'
import { seeds } from '../../../support/seed.ts'
import { CapturedWorker } from '../support/captured-worker.ts'
import { MAIN, outcomeOf, sql } from '../support/sql-worker.ts'

const ROUNDS = scaled(1, { nightly: 200 })
const REQUESTS = 150

test.each(seeds(ROUNDS))('the feed has all changes of random SQL (seed %i)', async (seed) => {
  const random = createSeededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[randomInteger(random, 0, items.length - 1)]!
  const generator = new RandomSql(random, { bulkRowsMax: 60 })
  // Larger writes move to a write thread.
  const limits = { shortWriteSteps: pick([3_000, 1_000_000]) }
  using captured = await CapturedWorker.open({ limits })
  using plain = await CapturedWorker.open({ limits })
  const bytesMax = (): number => pick([1024, 4096, 20_000, 1 << 26, 1 << 26])
  await captured.enable({ bytesMax: bytesMax() })
  const log: unknown[] = []
  let epoch = 0
  const both = async (run: (target: CapturedWorker) => Promise<unknown>): Promise<void> =>
    expect(await run(captured)).toEqual(await run(plain))

  for (let i = 0; i < REQUESTS; i++) {
    const tables = (await captured.worker.rows(TABLES_SQL)).map(([name, columns]) => ({
      name: String(name),
      columns: JSON.parse(String(columns)) as string[],
    }))
    const next = (): RandomRequest => {
      const request = generator.next(tables)
      const statements = request.statements.map((it) =>
        tables.length > 0 && random.next() < 0.2 ? unusual(random, pick(tables), pick(tables)) : it,
      )
      return (log.push({ ...request, statements }), { ...request, statements })
    }
    const dice = random.next()
    try {
      if (dice < 0.03) {
        const listed = random.next() < 0.5 ? [] : tables.filter(() => random.next() < 0.6)
        const settings = { tables: listed.map((it) => it.name), bytesMax: bytesMax() }
        log.push(settings)
        await captured.enable(settings)
      } else if (dice < 0.13) {
        const statements = Array.from({ length: 6 }, () => next().statements[0]!)
        log.push('the first statements of these 6 together')
        await both((target) => sendTogether(target, statements))
      } else if (dice < 0.18) {
        const request = next()
        log.push('aborted')
        epoch++
        await both(async (target) => {
          target.publishes = false
          await target.send(request)
          target.publishes = true
          target.worker.post({ kind: 'abortSpeculation', database: MAIN, epoch })
        })
      } else {
        const request = next()
        await both((target) => target.send(request))
      }
      await captured.follow()
    } catch (cause) {
      throw new Error(`after ${JSON.stringify(log.slice(-3), null, 1)}`, { cause })
    }
  }
  expect(await captured.worker.rows('pragma integrity_check')).toEqual([['ok']])
})

/** Writes that share a transaction, where they can. */
async function sendTogether({ worker }: CapturedWorker, statements: string[]): Promise<unknown> {
  const answers = new Map<number, unknown>()
  let seen = worker.of('executed').length
  const requestIds = worker.executeCoalesced(statements.map((text) => sql(text)))
  await worker.clock.runUntil(() => {
    for (const executed of worker.of('executed').slice(seen)) {
      seen++
      worker.publish(executed)
      for (const { requestId, result } of worker.answersOf(executed)) {
        const { error, results } = outcomeOf({ ...executed, result })
        answers.set(requestId, error?.message ?? results)
      }
    }
    // Writes that an earlier request has not awaited can be answered here too.
    return requestIds.every((requestId) => answers.has(requestId))
  }, 10_000)
  return requestIds.map((requestId) => answers.get(requestId))
}

/** What the generator for the cluster tests does not have. */
function unusual(random: Random, { name, columns }: RandomTable, other: RandomTable): string {
  const [table, source] = [quote(name), quote(other.name)]
  const [first, last] = [quote(columns[0]!), quote(columns.at(-1)!)]
  const n = randomInteger(random, 1, 40)
  const choices = [
    `insert into ${table} select * from ${source}`,
    `delete from ${table}; insert into ${table} select * from ${source}`,
    `replace into ${table} (${first}, ${last}) values (${n}, 'text')`,
    `insert into ${table} (${first}) values (${n}), ('text'), (${n + 1})`,
    `update or fail ${table} set ${first} = ${first} + 1`,
    `update ${table} set ${last} = -0.0 where ${first} < ${n}`,
    `update ${table} set ${last} = zeroblob(${n * 20}) where ${first} < ${n}`,
    `update ${table} set ${last} = abs(-9223372036854775807 - (${first} > ${n}))`,
    `delete from ${table} where ${first} < ${n} returning *`,
    `insert into ${table} (${first}) values (${n}); select changes(), last_insert_rowid()`,
    `create temp table ${table} (x); insert into ${table} values (1); drop table temp.${table}`,
    `create table t${n % 3} (v, g as (k || 1), k primary key, s as (v || 2) stored, u, w real) without rowid`,
    `create table t${n % 3} (g as (w + 1), u, k integer primary key, v, w real)`,
    `create table t${n % 3} (k integer primary key desc, u, v, rowid)`,
    `create trigger stop before delete on ${table} when old.${first} = ${n} begin select raise(${['fail', 'abort', 'rollback'][n % 3]}, 'stop'); end`,
    'drop trigger if exists stop',
    'analyze',
    'vacuum',
  ]
  return choices[randomInteger(random, 0, choices.length - 1)]!
}

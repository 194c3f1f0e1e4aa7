// A device has another build of SQLite than the server. A statement has to give the same result on both.

import { defineMutations, type SqlValue } from '@quorumlite/sync'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { numberedSelect, selectByName } from '../../support/numbered-parameters.ts'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { SyncService } from './sync-service.ts'

const run = useSharedCluster(SEED)

const mutations = defineMutations({
  async add(tx, value: SqlValue) {
    await tx.execute('insert into t (v) values (?)', [value])
  },
  async addDifference(tx, [a, b]: [number, number]) {
    await tx.execute('with n as (select $2 - $1) insert into t select * from n', [a, b])
  },
})
const SETUP = { schema: 'create table t (v)', tables: ['t'], mutations }

const NUMBERS = `0 1 -1 2 100 0.0 0.5 -0.5 1.0 7.5 -2.5 1e-310 1e300 9e999 -9e999 9007199254740993
  9223372036854775807 -9223372036854775808 null x'31' '' 'a' '3' '+3' '-2.5' '3.0' '.5' '5.' '1e2'
  '1e' '0x10' 'Infinity' '9223372036854775808' char(32,55,9)`.split(/\s+/)
// SQLite does not check the type of the second argument of `log`, so that one gets only numbers.
const CALLS =
  `acos(x) acosh(x) asin(x) asinh(x) atan(x) atan2(x,y) atanh(x) ceil(x) ceiling(x) cos(x)
  cosh(x) degrees(x) exp(x) floor(x) ln(x) log(x) log(x,y+0) log10(x) log2(x) mod(x,y) pi() pow(x,y)
  power(x,y) radians(x) sign(x) sin(x) sinh(x) sqrt(x) tan(x) tanh(x) trunc(x)`.split(/\s+/)

test('the math functions have the types and the values of the server', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, SETUP)
    const device = await service.device('ann')
    const numbers = `(values ${NUMBERS.map((it) => `(${it})`).join()})`
    for (const call of CALLS) {
      const second = /\by\b/.test(call) ? numbers : '(values (null))'
      const sql = `with a (x) as ${numbers}, b (y) as ${second}
        select x, y, typeof(${call}) as type, ${call} as result from a cross join b`
      const expected = await service.db.query(sql, [], { integers: 'mixed' })
      const actual = await device.query(sql)
      // The last digit depends on the math library.
      const rounded = actual.map((row, i) => {
        const { result } = expected[i]!
        const isClose = Math.abs(Number(row['result']) / Number(result) - 1) < 1e-15
        return row['type'] === 'real' && isClose ? { ...row, result } : row
      })
      expect(rounded, call).toEqual([...expected])
    }
  }))

test('$N is the Nth element of an array, on a device and on the server', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, SETUP)
    const device = await service.device('ann')
    for (const select of await fc.sample(numberedSelect, { seed: SEED, numRuns: 50 }))
      expect(await device.query(select.sql, select.values)).toEqual(selectByName(select))
    await expect(device.query('select $1, ?', [1, 2])).rejects.toThrow('cannot mix')
    device.setOnline(false)
    const { settled } = await device.mutate.addDifference([7, 50])
    expect(await device.query('select v from t')).toEqual([{ v: 43 }])
    device.setOnline(true)
    await settled
    expect(await service.db.query('select v from t')).toEqual([{ v: 43 }])
  }))

test('a device has no function that the server lacks', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, SETUP)
    const device = await service.device('ann')
    const sql = 'select name from pragma_function_list'
    expect([...(await service.db.query(sql))]).toEqual(
      expect.arrayContaining(await device.query(sql)),
    )
  }))

test('generated columns, checks and indexes can call math functions', () =>
  run(async (context) => {
    const schema = `create table t (v check (sqrt(v) < 10), whole as (floor(v)));
      create unique index by_magnitude on t (trunc(log(v)))`
    await using service = await SyncService.start(context, { ...SETUP, schema })
    const device = await service.device('ann')
    device.setOnline(false)
    await device.mutate.add(7.5)
    expect(await device.query('select whole / 2 as half from t')).toEqual([{ half: 3.5 }])
    await expect(device.mutate.add(100)).rejects.toMatchObject({ code: 'CONSTRAINT_CHECK' })
    await expect(device.mutate.add(8)).rejects.toMatchObject({ code: 'CONSTRAINT_UNIQUE' })
  }))

test.each(['a\ud83d...', 'a\ud83d', '\ude00\ud83d😀'])(
  'the lone surrogate in %j is stored as on the server',
  (text) =>
    run(async (context) => {
      await using service = await SyncService.start(context, SETUP)
      const device = await service.device('ann')
      device.setOnline(false)
      const { settled } = await device.mutate.add(text)
      const sql = 'select hex(v) from t'
      const pending = await device.query(sql)
      device.setOnline(true)
      await settled
      expect([...(await service.db.query(sql))]).toEqual(pending)
      expect(await device.query('select 1 from t where v = ?', [text])).toHaveLength(1)
    }),
)

import type { StatementInputs } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { type Database, openDatabase, rows } from '../support.ts'

const NOW_MS = 1_800_000_000_123

function generate({ writer }: Database, call: string, count: number): string[] {
  const numbers = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count})`
  return rows(writer, `${numbers} SELECT ${call} FROM n`).map(([uuid]) => String(uuid))
}

test.each([4, 7])(
  'uuid%i() has its version and variant, and all its random bits vary',
  async (version) => {
    using database = await openDatabase({ now: () => NOW_MS })
    const uuids = generate(database, `uuid${version}()`, 1_000)
    const form = new RegExp(
      `^[0-9a-f]{8}-[0-9a-f]{4}-${version}[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`,
    )
    expect(uuids.filter((uuid) => !form.test(uuid))).toEqual([])
    const numbers = uuids.map((uuid) => BigInt(`0x${uuid.replaceAll('-', '')}`))
    const varying = numbers.reduce((bits, number) => bits | (number ^ numbers[0]!), 0n)
    // Version 7 has 62 random bits, and its counter needs 10 bits for a thousand values.
    expect(varying.toString(2).replaceAll('0', '').length).toBe(version === 4 ? 122 : 72)
  },
)

test('uuid7() has the time, and ascends within a millisecond and when the clock goes back', async () => {
  let nowMs = NOW_MS
  using database = await openDatabase({ now: () => nowMs })
  const uuids = [...generate(database, 'uuid7()', 5_000), ...generate(database, 'uuid7()', 10)]
  nowMs -= 1_000
  uuids.push(...generate(database, 'uuid7()', 10))
  nowMs += 2_000
  uuids.push(...generate(database, 'uuid7()', 1))
  expect(uuids).toEqual(uuids.toSorted())
  const times = uuids.map((uuid) => parseInt(uuid.slice(0, 13).replace('-', ''), 16) - NOW_MS)
  expect(new Set(times)).toEqual(new Set([0, 1, 1_000]))
})

test.each(['uuid4()', 'uuid7()'])(
  '%s repeats its values for the same inputs, and only for them',
  async (call) => {
    let nowMs = NOW_MS
    using database = await openDatabase({ now: () => nowMs++ })
    const run = (inputs: StatementInputs): string[] =>
      database.engine.withInputs(inputs, () => generate(database, call, 3))
    const inputs = {}
    const first = run(inputs)
    const others = [...generate(database, call, 3), ...run({})]
    expect(run(inputs)).toEqual(first)
    expect(new Set([...first, ...others, ...generate(database, call, 3)]).size).toBe(12)
  },
)

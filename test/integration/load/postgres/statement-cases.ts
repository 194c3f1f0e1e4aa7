import type { Database } from 'quorumlite'
import type { PostgresLoadOptions } from 'quorumlite/load'
import { expect, test } from 'vitest'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { createRandom } from '../../../unit/sqlite/support.ts'
import { RandomStatements, type Statement } from './random-statements.ts'
import type { Servers } from './servers.ts'

type Casts = NonNullable<PostgresLoadOptions['casts']>

const epoch = (unit: 'epoch-ms' | 'epoch-s'): Casts => ({
  timestamptz: unit,
  timestamp: unit,
  date: unit,
  time: unit,
})

/** The name, the digits of a second, the microseconds that a stored integer counts, and the casts. */
const IMPORTS: [name: string, precision: number, unitUs: bigint, casts: Casts][] = [
  ['no casts', 6, 0n, {}],
  ['decimal and epoch-ms', 3, 1000n, { numeric: 'decimal', ...epoch('epoch-ms') }],
  ['epoch-s', 0, 1_000_000n, epoch('epoch-s')],
  ['one epoch-ms column', 3, 1000n, { 't.local': 'epoch-ms', 't.rate': 'decimal' }],
]

const INFINITY_US = 8_640_000_000_000_000_000n
const TIME = /^(?:(\d{4}-\d\d-\d\d)[T ]?)?(?:(\d\d):(\d\d):(\d\d)(?:\.(\d+))?)?(?:Z|\+00)?$/

export function statementCases(servers: Servers): void {
  test.each(IMPORTS)(
    'statements on decimals and times have the results of PostgreSQL, with %s',
    async (name, precision, unitUs, casts) => {
      const random = new RandomStatements(createRandom(SEED + name.length), precision)
      const imported = await servers.load(random.schema(), { casts, allowLossyCasts: true })
      const statements = Array.from({ length: scaled(250, { nightly: 5000 }) }, () => random.next())
      const script = statements.map(toScript).join('\n')
      const outputs = servers.postgres
        .psql(
          imported.name,
          `\\set ON_ERROR_STOP 0\n\\pset null null\nset timezone = 'UTC';\n${script}`,
        )
        .matchAll(/([^]*?)^failed (true|false)$\n?/gm)
        .toArray()
      expect(outputs).toHaveLength(statements.length)

      const counts = { equal: 0, rejectedByBoth: 0, refused: 0 }
      const wrong: object[] = []
      for (const [i, statement] of statements.entries()) {
        const [, output, failed] = outputs[i]!
        const expected = output!
          .split('\n')
          .slice(0, -1)
          .map((line) => line.split('|'))
        const actual = await run(imported.db, statement)
        if (statement.sql.includes(' returning ')) {
          expected.sort(byId)
          if (Array.isArray(actual)) actual.sort(byId)
        }
        if (!Array.isArray(actual)) {
          const isExplained = actual.code === 'CONSTRAINT_CHECK' || actual.hint !== undefined
          // This documented refusal depends on the values, so any comparison can get it.
          const mayBeRefused = statement.mayBeRefused || /so large a fraction/.test(actual.message)
          if (isExplained && failed === 'true') counts.rejectedByBoth++
          else if (isExplained && mayBeRefused) counts.refused++
          else wrong.push({ ...statement, error: actual.message })
          continue
        }
        const at = expected.findIndex(
          (row, r) => !row.every((it, c) => isSame(it, actual[r]?.[c], unitUs)),
        )
        // PostgreSQL checks an assigned constant even if no row gets it.
        const agrees = failed === 'false' || statement.sql.startsWith('update')
        if (agrees && at < 0 && actual.length === expected.length) counts.equal++
        else
          wrong.push({
            ...statement,
            failed,
            rows: [expected.length, actual.length],
            expected: expected[at],
            actual: actual[at],
          })
      }
      expect(wrong.slice(0, 8), `${wrong.length} differ, beside ${JSON.stringify(counts)}`).toEqual(
        [],
      )
      expect(counts.equal).toBeGreaterThan(statements.length * 0.75)
    },
  )
}

function inDialect(sql: string, which: '$1' | '$2'): string {
  return sql.replaceAll(/\{\{(.*?)\|(.*?)\}\}/g, which)
}

/** As a driver does, this passes parameters as text. */
function toScript({ sql, parameters }: Statement): string {
  const values = parameters.length > 0 ? `(${parameters.map((it) => `'${it}'`).join()})` : ''
  return `begin; prepare s as ${inDialect(sql, '$1')}; execute s${values};\n\\echo failed :ERROR\nrollback; deallocate all;`
}

/** Returns the rows or the error, and rolls back. */
async function run(
  db: Database,
  { sql, parameters }: Statement,
): Promise<unknown[][] | (Error & { code?: string; hint?: string })> {
  const text = inDialect(sql, '$2')
  const options = { integers: 'bigint', values: true } as const
  try {
    if (!sql.includes(' returning '))
      return [...(await db.query(text, parameters, options))] as unknown[][]
    await db.transaction(async (tx) => {
      throw Object.assign(new Error('roll back'), {
        rows: (await tx.execute(text, parameters, options)).rows,
      })
    })
    return []
  } catch (error) {
    return (error as { rows?: unknown[][] }).rows ?? (error as Error)
  }
}

function byId(a: unknown[], b: unknown[]): number {
  return Number(a[0]) - Number(b[0])
}

/** A decimal that is returned as a number has to be the nearest one. */
function isSame(expected: string, actual: unknown, unitUs: bigint): boolean {
  if (actual === null || actual === undefined || expected === 'null')
    return actual === null && expected === 'null'
  const time = toMicroseconds(expected)
  if (time !== undefined)
    return (
      time ===
      (typeof actual === 'bigint' ? actual * unitUs : toMicroseconds(String(actual as string)))
    )
  const digits = expected.replaceAll(/[$,]/g, '').replace(/^t$/, '1').replace(/^f$/, '0')
  if (typeof actual === 'number') return Number(digits) === actual
  return withoutZeros(digits) === withoutZeros(String(actual as string))
}

function withoutZeros(digits: string): string {
  return digits.includes('.') ? digits.replace(/\.?0*$/, '') : digits
}

function toMicroseconds(text: string): bigint | undefined {
  if (text === 'infinity') return INFINITY_US
  const [match, day = '1970-01-01', hours = 0, minutes = 0, seconds = 0, fraction = ''] =
    TIME.exec(text) ?? []
  if (!match) return undefined
  const ms =
    Date.parse(day) + ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000
  return BigInt(ms) * 1000n + BigInt(fraction.padEnd(6, '0'))
}

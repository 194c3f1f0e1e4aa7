// Files are put together from known data rows and other rows. Exactly the data rows must arrive.

import { loadCsv, withSuggestions } from '@quorumlite/load/csv'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 43, nodes: 1 })
const RUNS = { seed: SEED, numRuns: scaled(40, { nightly: 1000 }) }
let tables = 0

/** Loads the lines with the first answer to each question, as the printed command does. */
async function load(lines, given = {}) {
  const table = `t${tables++}`
  const run = (options) =>
    on.run(loadCsv(on.db, Buffer.from(lines.join('\n')), { table, ...options }))
  const { questions } = await run({ ...given, dryRun: true })
  const { columns } = await run(withSuggestions(given, questions))
  const rows = [...(await on.run(on.db.query(`select * from ${table}`, [], { values: true })))]
  return { questions, names: columns.map(({ name }) => name), rows }
}

test('the suggested header is the one below the details of an account', async () => {
  const details = ['Zeitraum;01.01.2027 - 31.01.2027', 'Inhaber;Ada', 'Stand;31.01.2027', 'Saldo;7']
  const files = fc.record({
    above: fc.shuffledSubarray(details),
    padding: fc.constantFrom('', ';'),
    gap: fc.subarray(['']),
    count: fc.integer({ min: 1, max: 25 }),
  })
  const property = fc.property(files, async ({ above, padding, gap, count }) => {
    const data = Array.from({ length: count }, (_, i) => [`2027-01-15`, `Kauf ${i}`, -900 - i])
    const { names, rows } = await load([
      ...['Konto;DE12 3456', ...above, ...gap].map((line) => line + padding),
      'Tag;Text;Betrag',
      ...data.map((row) => row.join(';')),
    ])
    expect({ names, rows }).toEqual({ names: ['Tag', 'Text', 'Betrag'], rows: data })
  })
  await fc.assert(property, RUNS)
})

test.each([
  ['Konto;X|Zeit;Mai||Tag;Betrag|2027-01-05;7', 'Tag', 1],
  ['Konto;X;Y;Z|Zeit;Mai;Ort;Ulm||Tag;Betrag|2027-01-05;7', 'Tag', 1],
  ['Liste;X|Zeit;Mai||Name;Ort;Land|Ada;Ulm;DE', 'Name', 1],
  ['Von;2027-01-01|Bis;2027-01-31||Tag;Text;Betrag|2027-01-05;x;7', 'Tag', 1],
  ['Account,12345678,GBP|Date,Text,Amount|2027-01-25,a,-12|2027-01-26,b,3', 'Date', 2],
  ['name,note|Ada,a|Bob,c,d|Cy,e,f', 'name', 3],
  ['name,note|Ada,a|Bob|Cy|Di', 'name', 4],
  ['item,n|a,4|b,9|c,2|d,8||kind,count|x,7', 'item', 6],
])('the first answers for %j give the column %s and %i rows', async (file, name, count) => {
  const { names, rows } = await load(file.split('|'))
  expect([names[0], rows.length]).toEqual([name, count])
})

test.each([
  'Ada,ada@x.org|Bob,bob.b2@x.co.uk',
  'Ada,ada@x.org,unknown|Bob,bob@x.org,3|Cy,,4',
  'Ada,+49 30 1234|Bob,+49 301 999|Cy,+49 302 999',
  'Ada,(415) 555-0100|Bob,212-555-0199|Cy,none given|Di,212-555-0198',
  'ada@x.org|bob@x.org',
  'https://x.org/a?b=1|http://y.org',
  'www.x.org|mail-1.y.org|z.org',
  '10.0.0.1|192.168.1.20',
  'A-001,Ada|B-17,Bob',
  'Ada,12 Main St|Bob,4 Long Acre Road',
  'f81d4fae-7dec-11d0-a765-00a0c91e6bf6|123e4567-e89b-12d3-a456-426614174000',
  'Ada,,x|Bob,12,y|Cy,13,z',
])('%j keeps its first row', async (file) => {
  expect((await load(file.split('|'))).rows).toHaveLength(file.split('|').length)
})

test('totals and subtotals are left out, or kept, by one answer', async () => {
  const cents = fc.integer({ min: 0, max: 9999 }).map((it) => 10_001 + 10 * it)
  const files = fc.record({
    sections: fc.array(fc.array(cents, { minLength: 2, maxLength: 5 }), { minLength: 1 }),
    ending: fc.constantFrom('none', 'total', 'tax', 'average'),
  })
  const property = fc.property(files, async ({ sections, ending }) => {
    const sum = (list) => list.reduce((a, b) => a + b)
    const line = (label, value) => `${label},${(value / 100).toFixed(2)}`
    const items = sections.flat()
    const lines = sections.flatMap((it) => [...it.map((n) => line('item', n)), line('s', sum(it))])
    if (ending === 'tax') lines.push(line('item', items[items.push(1907) - 1]))
    if (ending !== 'none') lines.push(line('t', sum(items)))
    if (ending === 'average') lines.push(line('a', sum(items) / items.length))
    const { rows, questions } = await load(['name,amount', ...lines])
    expect(rows).toEqual(items.map((it) => ['item', it / 100]))
    const kept = await load(['name,amount', ...lines], questions[0].answers.at(-1).options)
    expect([kept.questions, kept.rows.length]).toEqual([[], lines.length])
  })
  await fc.assert(property, RUNS)
})

test.each([
  ['x,10|y,20|S,30|z,5|w,6|S,11|T,41', 'xyzw'],
  ['x,10|y,20|z,30|S,60|v,5|S,5|w,7|u,7|S,14|T,79', 'xyzvwu'],
  ['x,100.00|y,50.00|S,150.00|v,30.00|T,180.00', 'xyv'],
  ['x,10|y,20|T,30|A,15', 'xy'],
  ['x,70|y,50|z,30|T,150|p,100', 'xyzp'],
  ['x,100|y,-10|S,90|v,18|T,108', 'xyv'],
  ['x,-800|y,2500.1|z,-55.2|T,1644.9|A,548.3', 'xyz'],
  ['T,35|x,10|y,20|z,5', 'xyz'],
  ['a,1|b,4|S,5|c,2|d,6|S,8|G,13|e,3|f,9|S,12|g,7|h,8|S,15|G,27|T,40', 'abcdefgh'],
])('of %j, the rows %s are data', async (file, names) => {
  const { rows } = await load(['name,n', ...file.split('|')])
  expect(rows.map(([name]) => name).join('')).toBe(names)
})

test.each([
  'name,email|Ada,ada@x.org',
  'name,address1|Ada,12 Main St',
  'email,sha1|ada@x.org,ab1',
  'Order #,Share (%),Date/Time|#1001,12%,01/02 10:00',
  'user.name,user.id|a.b,7',
  'state,5-11,12-17|x,3,4',
  'country,2025,2026|DE,12%,13%',
  ',name|0,Ada|1,Bob',
  'name,n|a,10|b,20|c,30|d,40|e,50',
  'name,n|a,1|b,1|c,2|d,7',
  'name,n|a,5|b,5|c,5|d,5|e,5|f,5',
  'name,n|a,15|b,0|c,0|d,15|e,4',
  'day,n|2027-01-01,11|2027-01-02,12|2027-01-03,13|2027-01-04,36|2027-01-05,9',
  'name,n|a,+ $5.50|b,- $2.25',
  'name;n|a;612.345.678|b;12.345.678',
])('%j loads at once', async (file) => {
  const { questions, rows } = await load(file.split('|'))
  expect([questions, rows.length]).toEqual([[], file.split('|').length - 1])
})

test.each([
  ['runs of one code', (i) => [13, 17, 18, 15, 8, 6, 12, 7, 3][Math.floor(i / 33)]],
  ['small numbers of both signs', (i) => Math.round(9 * Math.sin(i * i))],
])('%s have no subtotals', async (_name, valueOf) => {
  const lines = Array.from({ length: 290 }, (_, i) => `x,${valueOf(i)}`)
  expect((await load(['name,n', ...lines])).questions).toEqual([])
})

test('three groups of three digits may be a phone number', async () => {
  expect((await load(['name;n', 'a;612.345.678'])).rows).toEqual([['a', '612.345.678']])
})

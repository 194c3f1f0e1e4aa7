// Random tables are written as CSV by Intl and Papa Parse, which know nothing of the loader.

import { loadCsv } from '@quorumlite/load/csv'
import * as fc from 'fast-check'
import Papa from 'papaparse'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 42, nodes: 1 })
let tables = 0

const CURRENCIES = {
  'en-US': 'USD',
  'en-GB': 'GBP',
  'en-IN': 'INR',
  'de-DE': 'EUR',
  'de-CH': 'CHF',
  'fr-FR': 'EUR',
  'nl-NL': 'EUR',
  'it-IT': 'EUR',
  'es-CL': 'CLP',
  'pt-BR': 'BRL',
  'sv-SE': 'SEK',
  'da-DK': 'DKK',
  'pl-PL': 'PLN',
  'cs-CZ': 'CZK',
  'hu-HU': 'HUF',
  'ru-RU': 'RUB',
  'tr-TR': 'TRY',
  'ja-JP': 'JPY',
  'ko-KR': 'KRW',
}

/** Each generator gives a column: its kind, and for each row a value with its text. */
const columnOf = (kind, values, write, rows) =>
  fc.array(fc.option(values, { freq: 8 }), { minLength: rows, maxLength: rows }).map((list) => ({
    kind,
    values: list,
    texts: list.map((value) => (value === null ? null : write(value))),
  }))

const numbers = (locale, rows) =>
  fc
    .record({
      style: fc.constantFrom('decimal', 'currency'),
      currencyDisplay: fc.constantFrom('symbol', 'code'),
      currencySign: fc.constantFrom('standard', 'accounting'),
      useGrouping: fc.boolean(),
      maximumFractionDigits: fc.integer({ min: 0, max: 4 }),
      isFixed: fc.boolean(),
      digits: fc.integer({ min: 1, max: 9 }),
    })
    .chain(({ isFixed, digits, ...style }) => {
      const scale = style.maximumFractionDigits
      const format = new Intl.NumberFormat(locale, {
        ...style,
        currency: CURRENCIES[locale],
        minimumFractionDigits: isFixed ? scale : 0,
      })
      const units = fc.integer({ min: -(10 ** digits), max: 10 ** digits })
      const values = units.map((it) => it / 10 ** scale)
      return columnOf('number', values, (it) => format.format(it), rows)
    })

const dates = (locale, rows) =>
  fc
    .record({
      year: fc.constantFrom('numeric', '2-digit'),
      day: fc.constantFrom('numeric', '2-digit'),
    })
    .chain(({ year, day }) => {
      const format = new Intl.DateTimeFormat(locale, { year, month: day, day, timeZone: 'UTC' })
      const values = fc
        .integer({ min: 0, max: 30_000 })
        .map((days) => new Date(days * 86_400_000).toISOString().slice(0, 10))
      return columnOf('date', values, (iso) => format.format(new Date(iso)), rows)
    })

const TEXTS = [
  ['Ada', 'a, "b"', 'two\nlines', 'Müller; Söhne', '5" disk', "x'00'"],
  ['01067', '00501', '0815'],
  ['+1.2025550100', '+44.2079460000', '+4930123456'],
  ['2024.1.5', '2023.12.3', '4000.01.05'],
  ['12345678901234567890123', '0.12345678901234567891'],
]
const texts = (rows) =>
  fc.constantFrom(...TEXTS).chain((it) => columnOf('text', fc.constantFrom(...it), String, rows))

const files = fc
  .tuple(fc.constantFrom(...Object.keys(CURRENCIES)), fc.integer({ min: 1, max: 7 }))
  .chain(([locale, rows]) =>
    fc.record({
      locale: fc.constant(locale),
      columns: fc.array(fc.oneof(numbers(locale, rows), dates(locale, rows), texts(rows)), {
        minLength: 1,
        maxLength: 4,
      }),
      delimiter: fc.constantFrom(',', ';', '\t', '|'),
      newline: fc.constantFrom('\n', '\r\n'),
      quotes: fc.boolean(),
    }),
  )

function conventionsOf(locale) {
  const parts = new Intl.DateTimeFormat(locale).formatToParts(0)
  return {
    decimal: new Intl.NumberFormat(locale).format(0.5).includes(',') ? 'comma' : 'point',
    dateOrder: parts.flatMap(({ type }) => (type === 'literal' ? [] : type[0])).join(''),
  }
}

/** Whether the author of the file would give this answer. */
function isTrue({ decimal, dateOrder, text, types, keepLines, exact }, locale, columns) {
  const isText = (name) => columns[name.slice(1)].kind === 'text'
  if (text) return text.every(isText)
  if (types) return !Object.keys(types).some(isText)
  const known = conventionsOf(locale)
  if (keepLines || exact === false) return true
  return decimal === known.decimal || dateOrder === known.dateOrder
}

function withAnswers(answers) {
  const options = {}
  for (const [name, value] of answers.flatMap(Object.entries)) {
    if (Array.isArray(value)) options[name] = [...(options[name] ?? []), ...value]
    else options[name] = typeof value === 'object' ? { ...options[name], ...value } : value
  }
  return options
}

test('a table in any locale comes back, at once or after one refusal', async () => {
  const property = fc.property(files, async ({ locale, columns, quotes, ...style }) => {
    const rowsOf = (field) =>
      columns[0].values.map((_, row) => [`row ${row}`, ...columns.map((it) => it[field][row])])
    const fields = ['name', ...columns.map((_, i) => `c${i}`)]
    // Between commas, a bare 1.250 has decimals by definition.
    quotes ||= style.delimiter === ',' && conventionsOf(locale).decimal === 'comma'
    const text = Papa.unparse({ fields, data: rowsOf('texts') }, { ...style, quotes })
    const load = (table, options) =>
      on.run(loadCsv(on.db, Buffer.from(text), { table, ...options }))
    const table = `t${tables++}`
    const refusal = await load(table).then(
      () => undefined,
      (error) => error,
    )
    if (refusal) {
      const { questions } = refusal
      expect(questions, refusal.message).toBeDefined()
      await load(`${table}_suggested`, withAnswers(questions.map((it) => it.answers[0].options)))
      const truths = questions.map(({ answers }) =>
        answers.find(({ options }) => isTrue(options, locale, columns)),
      )
      expect(truths, `${text}\n${refusal.message}`).not.toContain(undefined)
      await load(table, withAnswers(truths.map(({ options }) => options)))
    }
    const stored = await on.run(on.db.query(`select * from ${table}`, [], { values: true }))
    expect([...stored], text).toEqual(rowsOf('values'))
  })
  await fc.assert(property, { seed: SEED, numRuns: scaled(100, { nightly: 1000 }) })
})

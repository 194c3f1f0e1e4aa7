import { runInThisContext } from 'node:vm'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { type Database, openDatabase, rows } from '../support.ts'

const RUNS = scaled(1500, { nightly: 100_000 })

let database: Database
beforeAll(async () => void (database = await openDatabase()))
afterAll(() => database[Symbol.dispose]())

const matches = (text: string | null, pattern: string | null): unknown =>
  database.writer.cached('SELECT ? REGEXP ?').get([text, pattern])![0]

const ATOMS = String.raw`a b c A é É 😀 1 _ . \. \n \x61 \u00e9 \u{1F600} \d \D \w \W \s \S [ab] [^a] [a-c] [^a-cé] [\d_-] [^\W1] [\S] [à-ü]`
const QUANTIFIERS = '* + ? *? +? ?? {0} {2} {0,2} {1,3} {2,} {2,3}?'

const { alternatives: patterns } = fc.letrec<Record<'alternatives' | 'term', string>>((tie) => {
  const atom = fc.oneof(
    { maxDepth: 3, depthIdentifier: 'pattern' },
    { weight: 3, arbitrary: fc.constantFrom(...ATOMS.split(' ')) },
    fc.tuple(fc.constantFrom('(', '(?:'), tie('alternatives')).map((it) => `${it.join('')})`),
  )
  const repeated = fc.tuple(atom, fc.constantFrom(...QUANTIFIERS.split(' ')))
  const sequence = fc.array(tie('term'), { maxLength: 3 }).map((terms) => terms.join(''))
  return {
    // V8 also tries \B in the middle of a surrogate pair, so that has its own examples below.
    term: fc.oneof(
      { weight: 3, arbitrary: atom },
      { weight: 2, arbitrary: repeated.map((it) => it.join('')) },
      fc.constantFrom('^', '$', '\\b'),
    ),
    alternatives: fc.array(sequence, { minLength: 1, maxLength: 3 }).map((it) => it.join('|')),
  }
})
const texts = fc.string({
  unit: fc.constantFrom(...'a a b c A é É 😀 1 _ . \n \t \0'.split(' ')),
  maxLength: 6,
})

/** V8 backtracks, which takes minutes for some nested repetitions. Those have no reference. */
function unlessEndless<T>(work: () => T): T | undefined {
  Reflect.set(globalThis, 'referenceOfRegexp', work)
  try {
    return runInThisContext('referenceOfRegexp()', { timeout: 200 }) as T
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
    return undefined
  } finally {
    Reflect.deleteProperty(globalThis, 'referenceOfRegexp')
  }
}

test('matches what the regular expressions of JavaScript match', async () => {
  const flags = fc.subarray(['i', 'm', 's']).map((it) => it.join(''))
  const property = fc.property(
    patterns,
    flags,
    fc.boolean(),
    fc.array(texts, { minLength: 8 }),
    (inner, flag, isWhole, examples) => {
      const pattern = isWhole ? `^(?:${inner})$` : inner
      // V8 finds no match of /(.*?\W|)^/s in an empty text, so the reference spells out the anchor.
      const start = flag.includes('m') ? '(?<![^\\n])' : '(?<![^])'
      const spelled = pattern.replaceAll(/(?<!\[)\^/g, start)
      // Each match has to begin at a whole character, which V8 does not ensure for empty ones.
      const reference = new RegExp(`(?<![^])[^]*?(?:${spelled})`, `uy${flag}`)
      const expected = unlessEndless(() =>
        examples.map((text) => Number(Object.assign(reference, { lastIndex: 0 }).test(text))),
      )
      fc.pre(expected !== undefined)
      for (const [i, text] of examples.entries())
        expect(matches(text, `${flag && `(?${flag})`}${pattern}`), text).toBe(expected[i])
    },
  )
  await fc.assert(property, { seed: SEED, numRuns: RUNS })
})

test('a pattern that is kept for many rows matches as it does for each alone', async () => {
  // SQLite keeps the matcher, and with it the cached steps, only if the pattern is constant.
  const differences = `SELECT value FROM json_each(?2)
    WHERE (value REGEXP ?1) != (value REGEXP iif(key >= 0, ?1, ''))`
  const examples = await fc.sample(texts, { seed: SEED, numRuns: 400 })
  // These characters share the slots of é and of the end of the text.
  const json = JSON.stringify([...examples, ...examples.map((it) => `${it}©${it}ÿ`)])
  const property = fc.property(patterns, fc.constantFrom('', '(?i)', '(?m)'), (pattern, flag) => {
    expect(database.writer.cached(differences).all([flag + pattern, json])).toEqual([])
  })
  await fc.assert(property, { seed: SEED, numRuns: RUNS / 10 })
})

test('matches correctly with more states than the cache holds', async () => {
  const unit = fc.constantFrom('a', 'b')
  const [text] = await fc.sample(fc.string({ unit, minLength: 30_000, maxLength: 30_000 }), {
    seed: SEED,
    numRuns: 1,
  })
  const endingWith = (first: string) => matches(`${text}${first}${'b'.repeat(14)}c`, 'a[ab]{14}c')
  expect([endingWith('a'), endingWith('b')]).toEqual([1, 0])
})

test('the work for each character does not grow with the number of alternatives', () => {
  const words = Array.from({ length: 50 }, (_, i) => `${(i * 7_919).toString(36)}x`)
  const stepsFor = (count: number): number => {
    const before = database.engine.steps
    expect(matches('some 1 text '.repeat(50_000), words.slice(0, count).join('|'))).toBe(0)
    return database.engine.steps - before
  }
  expect(stepsFor(50) / stepsFor(2)).toBeLessThan(1.2)
})

test.each([
  ['^[[:alpha:]][[:alnum:]_]*$', 'a_1', '1a'],
  ['^[[:punct:][:space:]]+$', '[ ~!', 'a'],
  ['^[]a]+$', ']a', 'b'],
  ['^[[:a]+$', '[:a', 'b'],
  ['\\Aa\\z', 'a', 'a\n'],
  ['a\\B', 'ab', 'a b'],
  ['^a{,2}$', 'aa', 'aaa'],
  ['^a{x}{$', 'a{x}{', 'a'],
  ['^(?P<first>a)(?<second>b)$', 'ab', 'a'],
  ['^(?i:a)b$', 'Ab', 'AB'],
  ['^(?i)a(?-i)b$', 'Ab', 'AB'],
  ['^((?i)a)b$', 'Ab', 'AB'],
  ['(?i)^οδός$', 'ΟΔΌΣ', 'ΟΔΟΣ'],
  ['^\\x{41}\\-\\ \\é$', 'A- é', 'A-é'],
])('%s matches %j, and not %j', (pattern, matching, other) => {
  expect([matches(matching, pattern), matches(other, pattern)]).toEqual([1, 0])
})

test('is NULL for NULL, and reads numbers as text', () => {
  expect([matches(null, 'a'), matches('a', null)]).toEqual([null, null])
  expect(rows(database.writer, "SELECT 120 REGEXP '^12', 1 NOT REGEXP 1")).toEqual([[1, 0]])
})

test.each([
  ['(a', 'a ) is missing'],
  ['a)', 'a ) has no ('],
  ['[a', 'a ] is missing'],
  ['*a', 'nothing to repeat'],
  ['a++', 'nothing to repeat'],
  ['a{3,2}', 'maximum below its minimum'],
  ['[b-a]', 'ends before it begins'],
  ['[[:word2:]][[:nope:]]', 'unknown character class'],
  ['a\\', 'ends with a backslash'],
  ['\\q', 'unknown escape'],
  ['\\u12', 'no valid code point'],
  ['\\ud83d\\ude00', 'surrogates are not supported'],
  ['(a)\\1', 'backreferences are not supported'],
  ['(?<!a)b', 'lookahead and lookbehind are not supported'],
  ['\\p{L}', 'Unicode properties are not supported'],
  ['(?x)a', 'unknown flag'],
  ['(a{1000}){1000}', 'too large'],
  ['a{0,99999999999}', 'too large'],
  ['('.repeat(101), 'nested too deeply'],
])('refuses %s, and says why', (pattern, reason) => {
  expect(() => matches('a', pattern)).toThrow(reason)
})

test.each(['^(a+)+$', '(a|aa)*c', '(.*){20}c'])(
  'the work for %s grows linearly with the text',
  (pattern) => {
    const stepsFor = (length: number): number => {
      const before = database.engine.steps
      expect(matches(`${'a'.repeat(length)}b`, pattern)).toBe(0)
      return database.engine.steps - before
    }
    expect(stepsFor(5_000_000) / stepsFor(500_000)).toBeCloseTo(10, 0)
  },
)

test.each([
  ['a long match', "SELECT printf('%.10000000c', 'a') REGEXP 'a{60000}c'"],
  [
    'a long compilation',
    "SELECT 'a' REGEXP replace(printf('%.100000c', 'x'), 'x', '(a{60000}){0}')",
  ],
])('%s ends at the time limit, and keeps the connection', async (_, sql) => {
  let nowMs = 0
  using own = await openDatabase({ monotonicMs: () => nowMs++ })
  own.engine.setTimeLimit(2_000)
  expect(() => rows(own.writer, sql)).toThrow(
    expect.objectContaining({ interruptedBy: 'time-limit' }),
  )
  expect(rows(own.writer, "SELECT 'a' REGEXP 'a'")).toEqual([[1]])
})

import { QuorumliteError } from '@quorumlite/wire'
import type { CsvAnswer, CsvFormatOptions, CsvQuestion } from './options.ts'

/** A question names at most this many lines or texts, so that its answers stay readable. */
export const LISTED_MAX = 20

/** The error for a file with open questions. */
export class CsvRefusal extends QuorumliteError {
  readonly questions: readonly CsvQuestion[]

  constructor(fileName: string, questions: readonly CsvQuestion[]) {
    const suggested = JSON.stringify(withSuggestions({}, questions))
    const hint = `Nothing was loaded.${suggested === '{}' ? '' : ` As options of loadCsv(), the first answers are ${suggested}.`}`
    super('INVALID_ARGUMENT', questions.map((it) => describe(it, fileName)).join('\n'), { hint })
    this.questions = questions
  }
}

export function ask(line: number, problem: string, ...answers: (CsvAnswer | false)[]): CsvQuestion {
  return { line, problem, answers: answers.filter((it) => it !== false) }
}

export function answer(options: CsvFormatOptions, effect: string): CsvAnswer {
  return { options, effect }
}

export function skip(lines: readonly number[]): CsvAnswer {
  return answer({ skipLines: lines }, `leave out ${namedLines(lines)}`)
}

/** Adds the first answer to each question. */
export function withSuggestions<Options extends CsvFormatOptions>(
  given: Options,
  questions: readonly CsvQuestion[],
): Options {
  const all = { ...given } as Record<string, unknown>
  for (const { answers } of questions) {
    for (const [name, value] of Object.entries(answers[0]?.options ?? {})) {
      if (Array.isArray(value)) all[name] = [all[name] ?? [], value].flat()
      else all[name] = name === 'types' ? { ...(all[name] as object), ...value } : value
    }
  }
  return all as Options
}

/** Returns the words of a command line that set the options. */
export function flagsOf(options: CsvFormatOptions): string[] {
  return Object.entries(options).flatMap(([name, value]: [string, unknown]) => {
    const dashed = name.replace(/[A-Z]/, '-$&').toLowerCase()
    if (typeof value === 'boolean') return `--${value ? '' : 'no-'}${dashed}`
    if (name === 'columns') return withValue('--columns', String(value))
    const flag = `--${dashed.replace(/(?<=line|column|type)s$/, '')}`
    const values = name === 'types' ? Object.entries(value!).map((it) => it.join('=')) : [value]
    return values.flat().flatMap((it) => withValue(flag, String(it)))
  })
}

/** A value that begins with a dash would be taken for another flag. */
function withValue(flag: string, value: string): string[] {
  return /^-./s.test(value) ? [`${flag}=${value}`] : [flag, value]
}

/** Quotes a word for a POSIX shell. Control characters are escaped, since a terminal acts on them. */
export function shellWord(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word
  if (!/[\p{Cc}\p{Bidi_C}]/u.test(word)) return `'${word.replaceAll("'", "'\\''")}'`
  const escape = (text: string): string =>
    Array.from(Buffer.from(text), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('')
  return `$'${word.replaceAll(/[\p{Cc}\p{Bidi_C}'\\]/gu, escape)}'`
}

function describe({ line, problem, answers }: CsvQuestion, fileName: string): string {
  const ways = answers.map(
    ({ options, effect }) => `${flagsOf(options).map(shellWord).join(' ')} to ${effect}`,
  )
  return `line ${line} of ${fileName}: ${problem}${ways.length > 0 ? `: pass ${ways.join(', or ')}` : ''}`
}

export function namedLines(lines: readonly number[], count: number = lines.length): string {
  const listed = lines.slice(0, LISTED_MAX)
  const more = count > listed.length ? ` and ${count - listed.length} more` : ''
  return `line${count > 1 ? 's' : ''} ${listed.join(', ')}${more}`
}

/** Quotes text of the file for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)
}

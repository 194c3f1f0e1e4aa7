// Recognizes text that a spreadsheet would not import as text.

/** Spreadsheets skip spaces and control characters, and some accept full-width signs. */
const FORMULA_START = /^[\s\p{Cc}\p{Cf}]*[-=+@\uff0d\uff1d\uff0b\uff20]/u
/** The text from a possible field or line separator to the next one. */
const LATER_PART = /(?<=[;\t\r\n])[^;\t\r\n]+/g
/**
 * A part that starts with a sign is harmful only if it calls a function or another program. Other
 * such parts, like the items of a Markdown list, stay unchanged.
 */
const LATER_FORMULA = /^[\s\p{Cc}\p{Cf}"]*(?:[=\uff1d]|[-+@\uff0d\uff0b\uff20].*(?:\w\(|\|))/su

/**
 * Puts an apostrophe before each formula: https://owasp.org/www-community/attacks/CSV_Injection
 *
 * A spreadsheet that expects semicolons or tabs does not recognize quotes that follow a comma, so a
 * cell can also start in the middle of the text.
 *
 * Text that already has such apostrophes gets one more, so that `removeApostrophes` restores it.
 */
export function escapeFormulas(text: string): string {
  const escaped = text.replace(LATER_PART, (part) => (isLaterFormula(part) ? `'${part}` : part))
  return FORMULA_START.test(text) || isEscaped(text) ? `'${escaped}` : escaped
}

/** Undoes `escapeFormulas`, and removes the apostrophe before text that `looksLikeValue`. */
export function removeApostrophes(text: string): string {
  const plain = text.replace(LATER_PART, (part) =>
    part[0] === "'" && isLaterFormula(part) ? part.slice(1) : part,
  )
  return isEscaped(plain) ? plain.slice(1) : plain
}

function isEscaped(text: string): boolean {
  if (text[0] !== "'") return false
  const rest = text.replace(/^'+/, '')
  return FORMULA_START.test(rest) || looksLikeValue(rest)
}

function isLaterFormula(part: string): boolean {
  return LATER_FORMULA.test(part.replace(/^'+/, ''))
}

/** Whether the text is what programs write for a missing value. */
export function looksLikeNull(text: string): boolean {
  return /^(?:null|\\N|#?n\/a|na|nan|none)$/i.test(text)
}

/** Booleans, and error values such as `#N/A`. */
const CONSTANT =
  /^(?:true|false|wahr|falsch|vrai|faux|verdadei?ro|vero|falso|waar|onwaar|prawda|fałsz|истина|ложь|#[\p{L}\d/]+[!?]|#n\/a)$/iu
/** Notation in numbers, times, dates and amounts, with the German abbreviations that `Intl` lacks. */
const NOTATION =
  'e t z a p m am pm de of mrz mo di mi do sa so st nd rd th г r rs rp rm fr kr zł kč ft lei лв р руб грн 年 月 日 時 时 分 秒 元 円 년 월 일'
const LOCALES = 'en cs da de el es fi fr hu id it nb nl pl pt ro ru sv tr uk'
const ABBREVIATION_LENGTH_MIN = 3

let valueWords: ReadonlySet<string> | undefined

/**
 * Whether a spreadsheet could convert the text to a number, date, time or boolean. The accepted
 * formats depend on the locale, so this holds for all text that has a digit and no ordinary word.
 */
export function looksLikeValue(text: string): boolean {
  if (text.startsWith("'") || text.endsWith("'")) return false
  if (CONSTANT.test(text.replaceAll('\0', '').trim())) return true
  if (!/\p{Nd}/u.test(text)) return false
  for (const [word] of text.matchAll(/[\p{L}\p{M}]+/gu)) {
    if (!(valueWords ??= listValueWords()).has(word.toLowerCase())) return false
  }
  return true
}

/** Lists the words that can be part of a value, in common locales and in the user's own. */
function listValueWords(): Set<string> {
  const currencies = Intl.supportedValuesOf('currency').map((code) => code.toLowerCase())
  const words = new Set([...NOTATION.split(' '), ...currencies])
  // These dates cover every month and every weekday.
  const dates = Array.from({ length: 12 }, (_, month) => new Date(2001, month, 15))
  const styles = [{ dateStyle: 'full' }, { month: 'long' }, { month: 'short' }] as const
  for (const locale of [undefined, ...LOCALES.split(' ')]) {
    for (const style of styles) {
      const format = new Intl.DateTimeFormat(locale, style)
      const text = dates.map((date) => format.format(date).toLowerCase()).join(' ')
      for (const [word] of text.matchAll(/[\p{L}\p{M}]+/gu)) {
        words.add(word)
        for (let end = ABBREVIATION_LENGTH_MIN; end < word.length; end++)
          words.add(word.slice(0, end))
      }
    }
  }
  return words
}

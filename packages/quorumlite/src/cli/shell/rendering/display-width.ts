import stringWidth from 'string-width'

/** A longer text fits no terminal, and Node 20 takes quadratic time to find its graphemes. */
const MEASURED_UNITS_MAX = 4_096

/** The number of terminal columns that the text takes. */
export function displayWidth(text: string): number {
  return text.length > MEASURED_UNITS_MAX ? text.length : stringWidth(text)
}

/** Truncates the text to `width` columns, including an ellipsis. */
export function fit(text: string, width: number): string {
  if (displayWidth(text) <= width) return text
  let fitting = ''
  let used = 0
  for (const { segment } of GRAPHEMES.segment(text)) {
    const next = stringWidth(segment)
    if (used + next > width - 1) break
    fitting += segment
    used += next
  }
  return `${fitting}…`
}

export function pad(text: string, width: number, side: 'left' | 'right'): string {
  const spaces = ' '.repeat(Math.max(0, width - displayWidth(text)))
  return side === 'left' ? text + spaces : spaces + text
}

/** Escapes control characters, which could change the terminal or the lines of a table. */
export function printable(text: string): string {
  return text.replace(CONTROLS, (control) => ESCAPES[control] ?? hexEscape(control))
}

/** As `printable`, but keeps line feeds and tabs. The escapes are those of JSON, so that JSON keeps its meaning. */
export function printableLines(text: string): string {
  return text.replace(CONTROLS, (control) =>
    '\n\t'.includes(control)
      ? control
      : `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

function hexEscape(control: string): string {
  return `\\u{${control.codePointAt(0)!.toString(16)}}`
}

const GRAPHEMES = new Intl.Segmenter('und', { granularity: 'grapheme' })
/** Includes marks that reverse the direction of text, which could make a value look like another one. */
const CONTROLS = /\p{Cc}|\p{Bidi_Control}|[\u2028\u2029]/gu
const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

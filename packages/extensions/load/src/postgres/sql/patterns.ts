// Translates the patterns of LIKE and of regular expressions.

import { unsupported } from './term.ts'

/** The spaces outside of ASCII that \s matches in a Unicode locale. */
const WIDE_SPACES = '\\u1680\\u2000-\\u2006\\u2008-\\u200a\\u2028\\u2029\\u205f\\u3000'

/** PostgreSQL's LIKE is case-sensitive, and so is GLOB, unlike SQLite's LIKE. */
export function likeToGlob(pattern: string): string {
  return pattern.replaceAll(/\\(.)|[%_*?[]/gsu, (token, escaped?: string) => {
    if (token === '%') return '*'
    if (token === '_') return '?'
    const literal = escaped ?? token
    return '*?['.includes(literal) ? `[${literal}]` : literal
  })
}

/** Accepts only the syntax that means the same to both engines. */
export function translateRegexp(pattern: string, hasAsciiClasses: boolean): string {
  const spaces = hasAsciiClasses ? '\\s' : `\\s${WIDE_SPACES}`
  let classStart = -1
  const tokens = /\\.|\[\^?\]?|\]|\(\?(?!:)|^\*\*\*|:(\w+):\]/gsu
  const translated = pattern.replaceAll(tokens, (token, _, at: number) => {
    const isInClass = classStart >= 0
    const refuse = (): never => unsupported(`${token} in a regular expression`)
    if (token.startsWith('\\')) {
      if (token === '\\s') return isInClass ? spaces : `[${spaces}]`
      if (token === '\\S' && !isInClass) return `[^${spaces}]`
      if (/^\\([dDnrtf]|[!-/:-@[-`{-~])$/.test(token)) return token
      return hasAsciiClasses && /^\\[wW]$/.test(token) ? token : refuse()
    }
    if (token.startsWith('[')) {
      if (!isInClass) classStart = at
      else if (/^\[[:.=]/.test(pattern.slice(at))) {
        const isAscii = hasAsciiClasses ? /^\[:[a-z]+:\]/ : /^\[:x?digit:\]/
        return isAscii.test(pattern.slice(at))
          ? token
          : unsupported('a character class that depends on the locale')
      } else if (token.endsWith(']')) classStart = -1
      return isInClass ? `\\${token}` : token.replace(']', '\\]')
    }
    if (token.startsWith(':')) {
      if (pattern[at - 1] !== '[' || at - 1 === classStart) classStart = -1
      return token
    }
    if (token === ']') classStart = -1
    return token === ']' || isInClass ? token : refuse()
  })
  // In PostgreSQL, a dot also matches a line feed.
  return `(?s)${translated}`
}

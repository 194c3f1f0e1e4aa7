// Environment files, unit files and container manifests differ in what they expand and unquote. A
// path that still has such syntax is legal, so a node would create it and start there without its
// data. The rule never guesses the intended path, because the data may be under either name.

/**
 * Quotes count only at the ends of the text or around a whole segment, so that names such as
 * `/home/o'brien` stay valid, also after a relative path has been resolved against them.
 */
const MISTAKES: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [
    /\p{Cc}/u,
    'must not contain a control character, such as a line break or the carriage return of a CRLF file',
  ],
  [/^[\s\p{Cf}]|[\s\p{Cf}]$/u, 'must not begin or end with a space or an invisible character'],
  [
    /^["'`‘’“”]|["'`‘’“”]$|[/\\]["'`‘“][^/\\]*["'`’”][/\\?]/,
    'must not contain quotes, which only a shell removes',
  ],
  [/^~/, "must not begin with '~', which only a shell expands"],
  [
    /\$[{(]|^\$\w|^%[A-Za-z_]\w+%|[/\\]\$[A-Z][A-Z\d_]+(?:[/\\?]|$)/,
    'must not contain a variable that was not expanded',
  ],
  [/\s#\s/, "must not contain a comment after '#'"],
]

const WAY_OUT =
  'If a file or directory with this literal name exists, it may contain your data: rename it or create a symbolic link to it, and pass the new path. In a URL, percent-encode the character'

/** Completes the sentence "the path …". The result omits the path, which may contain credentials. */
export function problemOfPath(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  const mistake = MISTAKES.find(([pattern]) => pattern.test(value))
  return mistake && `${mistake[1]}. ${WAY_OUT}`
}

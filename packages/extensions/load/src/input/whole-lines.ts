import { QuorumliteError } from '@quorumlite/wire'

/** The longest line of a script. It is half of what a JavaScript string can hold. */
const LINE_CHARS_MAX = 256 * 1024 * 1024

/**
 * Cuts text into parts that end with a line feed. Only the last part may lack one.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export async function* wholeLines(
  texts: AsyncIterable<string>,
  name: string,
): AsyncGenerator<string, void> {
  let rest = ''
  for await (const text of texts) {
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) yield rest + text.slice(0, end)
    rest = end > 0 ? text.slice(end) : rest + text
    if (rest.length <= LINE_CHARS_MAX) continue
    const message = `${name} is not an SQLite file, and cannot be read as a script because a line is longer than 256 MiB`
    throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message)
  }
  if (rest !== '') yield rest
}

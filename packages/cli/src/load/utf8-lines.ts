import { isUtf8 } from 'node:buffer'
import { QuorumliteError } from '@quorumlite/wire'
import type { FileContent } from '@quorumlite/sqlite-files'

const PART_BYTES = 256 * 1024
/** The longest line of a script. It is half of what a JavaScript string can hold. */
const LINE_BYTES_MAX = 256 * 1024 * 1024
const LINE_FEED = 10

/**
 * Reads a script in parts of whole lines. `onRead` gets the number of bytes so far. @throws as
 * `decodeLines`
 */
export function* readLines(
  file: FileContent,
  source: string,
  onRead: (bytes: number) => void,
): Iterable<string> {
  for (let offset = 0, line = 1, length = PART_BYTES; offset < file.size;) {
    const bytes = file.read(offset, length)
    const end = offset + length < file.size ? bytes.lastIndexOf(LINE_FEED) + 1 : bytes.length
    if (end === 0 && length >= LINE_BYTES_MAX) {
      const message = `${source} is not an SQLite file, and cannot be read as a script because line ${line} is longer than 256 MiB`
      throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message)
    }
    length = end === 0 ? 2 * length : PART_BYTES
    if (end === 0) continue
    const lines = decodeLines(bytes.subarray(0, end), source, line)
    yield lines
    for (let at = -1; (at = lines.indexOf('\n', at + 1)) >= 0;) line++
    onRead((offset += end))
  }
}

/**
 * Decodes whole lines of a script. Node's decoders would replace invalid bytes, and so change the
 * data.
 *
 * @throws QuorumliteError INVALID_ARGUMENT with the number of the first line that is not UTF-8
 */
export function decodeLines(bytes: Buffer, source: string, firstLine: number = 1): string {
  if (isUtf8(bytes)) return bytes.toString()
  const lines = bytes.toString('latin1').split('\n')
  const line = firstLine + lines.findIndex((text) => !isUtf8(Buffer.from(text, 'latin1')))
  throw new QuorumliteError('INVALID_ARGUMENT', `line ${line} of ${source} is not valid UTF-8`, {
    hint: 'Convert the script first, for example with: iconv -f latin1 -t utf-8',
  })
}

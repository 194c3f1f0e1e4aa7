import { isUtf8 } from 'node:buffer'
import { QuorumliteError } from '@quorumlite/wire'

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
  throw new QuorumliteError('INVALID_ARGUMENT', `line ${line} of ${source} is not UTF-8`, {
    hint: 'Convert the script first, for example with: iconv -f latin1 -t utf-8',
  })
}

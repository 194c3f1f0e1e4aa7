import { getBOMEncoding, normalizeEncoding, TextDecoder } from '@exodus/bytes/encoding.js'
import { QuorumliteError } from '@quorumlite/wire'
import { refuseOtherFormats } from './other-formats.ts'

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** The length of the longest byte order mark. */
const MARK_BYTES = 3

export class InvalidText extends QuorumliteError {
  readonly line: number
  readonly encoding: string

  constructor(name: string, line: number, encoding: string, cause: unknown) {
    const message = `line ${line} of ${name} is not valid ${encoding.toUpperCase()}: specify its encoding, for example with --encoding windows-1252`
    const hint = 'Or convert the file first, for example with: iconv -f WINDOWS-1252 -t UTF-8'
    super('INVALID_ARGUMENT', message, { cause, hint })
    this.line = line
    this.encoding = encoding.toUpperCase()
  }
}

/**
 * Decodes a text file as the WHATWG Encoding Standard does: a byte order mark takes precedence over
 * `encoding`. Node's own TextDecoder deviates from it for Shift JIS, Big5 and EUC-KR.
 *
 * @throws QuorumliteError INVALID_ARGUMENT with the line of an invalid byte, after the text before
 * it; the errors of `refuseOtherFormats`
 */
export async function* decodeText(
  chunks: Chunks,
  name: string,
  encoding: string = 'utf-8',
): AsyncGenerator<string, void> {
  if (!normalizeEncoding(encoding)) {
    const message = `unknown encoding '${encoding}': use a name such as windows-1252 or utf-16le`
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  let decoders: [InstanceType<typeof TextDecoder>, InstanceType<typeof TextDecoder>] | undefined
  let line = 1
  for await (const [bytes, stream] of withWholeMark(chunks)) {
    if (!decoders) {
      const label = getBOMEncoding(bytes) ?? encoding
      decoders = [new TextDecoder(label, { fatal: true }), new TextDecoder(label)]
      refuseOtherFormats(new TextDecoder(label).decode(bytes.subarray(0, 1024)), name)
    }
    // Only the strict decoder notices an invalid byte, and only the other one shows where it is.
    const [strict, marking] = decoders
    const marked = marking.decode(bytes, { stream })
    let text: string
    try {
      text = strict.decode(bytes, { stream })
    } catch (cause) {
      const before = marked.slice(0, marked.indexOf('\ufffd'))
      yield before
      throw new InvalidText(name, line + countLineFeeds(before), strict.encoding, cause)
    }
    line += countLineFeeds(text)
    yield text
  }
}

/** Yields each chunk, and whether more follow. The first one is long enough for a byte order mark. */
async function* withWholeMark(chunks: Chunks): AsyncGenerator<[Uint8Array, boolean], void> {
  let head: Uint8Array | undefined = new Uint8Array()
  for await (const chunk of chunks) {
    const bytes: Uint8Array = head ? Buffer.concat([head, chunk]) : chunk
    head = head && bytes.length < MARK_BYTES ? bytes : undefined
    if (!head) yield [bytes, true]
  }
  yield [head ?? new Uint8Array(), false]
}

function countLineFeeds(text: string): number {
  let count = 0
  for (let at = -1; (at = text.indexOf('\n', at + 1)) >= 0;) count++
  return count
}

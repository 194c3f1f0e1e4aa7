import { type Chunks, decodeText } from '../input/decode-text.ts'
import { interrupted } from '../input/open-input.ts'
import { askAboutSyntax, type Layout, type Sample } from './find-layout.ts'
import type { CsvProgress, LoadCsvOptions } from './options.ts'
import { CsvRefusal } from './questions.ts'
import { type CsvRow, RowReader } from './row-reader.ts'

export interface CsvFile {
  /** What errors call the file. */
  readonly name: string
  readonly size: number
  /** Returns the same bytes each time. */
  read(): Chunks
}

const SAMPLE_CHARS = 64 * 1024
/** A header can be this long. */
const SAMPLE_CHARS_MAX = 1024 * 1024

export async function readSample(file: CsvFile, options: LoadCsvOptions): Promise<Sample> {
  const { encoding, headerLine = 1 } = options
  let text = ''
  for await (const part of decodeText(file.read(), file.name, encoding)) {
    text += part
    if (text.length < SAMPLE_CHARS) continue
    const hasHeader = text.split(/\r\n?|\n/, headerLine + 1).length > headerLine
    if (hasHeader || text.length > SAMPLE_CHARS_MAX) return { text, isWholeFile: false }
  }
  return { text, isWholeFile: true }
}

/** Yields the rows after the header, in groups. @throws CsvRefusal for invalid syntax */
export async function* readRows(
  file: CsvFile,
  layout: Layout,
  phase: CsvProgress['phase'],
  { encoding, skipLines = [], signal, onProgress }: LoadCsvOptions,
  isRead?: (index: number) => boolean,
): AsyncGenerator<CsvRow[], void> {
  async function* chunks(): AsyncIterable<Uint8Array> {
    let bytes = 0
    for await (const chunk of file.read()) {
      if (signal?.aborted) throw interrupted()
      yield chunk
      onProgress?.({ phase, bytes: (bytes += chunk.length), bytesTotal: file.size })
    }
  }
  const reader = new RowReader(layout.dialect, isRead)
  const skipped = new Set([layout.header?.line, ...skipLines])
  function* checked(groups: Iterable<CsvRow[]>): Generator<CsvRow[]> {
    for (const rows of groups) yield rows.filter(({ line }) => !skipped.has(line))
    if (reader.failure) throw new CsvRefusal(file.name, [askAboutSyntax(reader.failure)])
  }
  for await (const text of decodeText(chunks(), file.name, encoding))
    yield* checked(reader.push(text))
  yield* checked(reader.end())
}

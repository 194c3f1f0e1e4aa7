import { QuorumliteError } from '@quorumlite/wire'
import type { CommandStreams } from '../command-types.ts'
import { printableLines } from '../output.ts'
import { type Batch, createRowWriter, type OutputMode } from '../rendering/output-modes.ts'

/** The shell's output, with backpressure. */
export class ShellOutput {
  readonly #stream: CommandStreams['output']
  readonly #err: (line: string) => void
  #failure: Error | undefined
  #onDrained: () => void = () => undefined

  /** @param err prints a line on standard error */
  constructor(stream: CommandStreams['output'], err: (line: string) => void) {
    this.#err = err
    this.#stream = stream
    // `OutputErrors` reports the error.
    stream.on('error', (error: Error) => {
      this.#failure = error
      this.#onDrained()
    })
    stream.on('drain', () => this.#onDrained())
  }

  get isClosed(): boolean {
    return this.#failure !== undefined
  }

  /** @throws QuorumliteError CLOSED */
  async write(text: string): Promise<void> {
    // Control characters are escaped only for a terminal. A file or a pipe gets CSV and schemas
    // unchanged.
    const shown = this.#stream.isTTY ? printableLines(text.replaceAll('\r\n', '\n')) : text
    if (text !== '' && !this.isClosed && !this.#stream.write(shown)) {
      await new Promise<void>((resolve) => (this.#onDrained = resolve))
    }
    if (this.#failure) {
      throw new QuorumliteError('CLOSED', 'the output cannot be written', {
        cause: this.#failure,
      })
    }
  }

  line(text: string): Promise<void> {
    return this.write(`${text}\n`)
  }

  /** Prints a line on standard error, where it does not mix with results. */
  notice(text: string): void {
    this.#err(text)
  }

  /** Prints a result while its batches arrive, and resolves with the number of rows. */
  async rows(
    mode: OutputMode,
    columns: readonly string[],
    batches: Iterable<Batch> | AsyncIterable<Batch>,
    integers?: 'bigint' | 'mixed',
  ): Promise<number> {
    const width = (this.#stream.isTTY && this.#stream.columns) || Infinity
    const writer = createRowWriter(mode, columns, width, integers)
    let count = 0
    try {
      for await (const batch of batches) {
        count += batch.length
        if (batch.length > 0) await this.write(writer.batch(batch))
      }
      if (columns.length > 0) await this.write(writer.end())
      return count
    } catch (error) {
      if (!this.isClosed) await this.write(writer.abort())
      throw error
    } finally {
      const notice = writer.notice?.()
      if (notice !== undefined) this.#err(notice)
    }
  }
}

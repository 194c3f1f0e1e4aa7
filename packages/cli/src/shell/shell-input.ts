import { createInterface, type Interface } from 'node:readline'
import { Readable } from 'node:stream'
import type { CommandStreams } from '../command-types.ts'
import type { History } from './history.ts'

export type InputEvent =
  | { readonly kind: 'line'; readonly text: string }
  /** Ctrl-C while no statement is running. */
  | { readonly kind: 'interrupt' }
  | { readonly kind: 'end' }

export interface ShellInput {
  readonly isInteractive: boolean
  /** Whether `read` would return a line without waiting or failing. */
  readonly hasLine: boolean
  /** Waits for a line. The prompt is shown at a terminal only. */
  read(prompt: string): Promise<InputEvent>
  close(): void
}

const END: InputEvent = { kind: 'end' }

/** Lines from a terminal. It is also read while a statement is running, to receive Ctrl-C. */
export class TerminalInput implements ShellInput {
  readonly isInteractive = true
  readonly hasLine = false
  readonly #readline: Interface
  readonly #onInterrupt: () => boolean
  /** Events that have not been read yet. */
  readonly #unread: InputEvent[] = []
  #reader: ((event: InputEvent) => void) | undefined
  #isClosed = false

  /** `onInterrupt` is called for Ctrl-C. It returns false if there is nothing to interrupt. */
  constructor({ input, output }: CommandStreams, history: History, onInterrupt: () => boolean) {
    this.#onInterrupt = onInterrupt
    this.#readline = createInterface({
      input,
      output,
      terminal: true,
      history: history.load(),
      historySize: 1_000,
      removeHistoryDuplicates: true,
    })
    this.#readline.on('line', (text) => {
      history.add(text)
      this.#deliver({ kind: 'line', text })
    })
    this.#readline.on('SIGINT', () => {
      if (!this.#onInterrupt()) this.#deliver({ kind: 'interrupt' })
    })
    this.#readline.on('close', () => {
      this.#isClosed = true
      this.#deliver(END)
    })
  }

  read(prompt: string): Promise<InputEvent> {
    const next = this.#unread.shift()
    if (next) return Promise.resolve(next)
    if (this.#isClosed) return Promise.resolve(END)
    this.#readline.setPrompt(prompt)
    this.#readline.prompt()
    return new Promise((resolve) => (this.#reader = resolve))
  }

  close(): void {
    this.#readline.close()
  }

  #deliver(event: InputEvent): void {
    if (event.kind === 'interrupt') this.#clearLine()
    const reader = this.#reader
    this.#reader = undefined
    if (reader) reader(event)
    else this.#unread.push(event)
  }

  #clearLine(): void {
    this.#readline.write(null, { ctrl: true, name: 'e' })
    this.#readline.write(null, { ctrl: true, name: 'u' })
  }
}

/** Lines of a script, read only as fast as its statements are executed. */
export class ScriptInput implements ShellInput {
  readonly isInteractive = false
  readonly #input: CommandStreams['input']
  readonly #lines: AsyncGenerator<string[], undefined>
  /** The lines that have arrived and are unread, the next one last. */
  #unread: string[] = []
  #isClosed = false

  constructor({ input }: CommandStreams) {
    this.#input = input
    this.#lines = linesOf(input)
  }

  get hasLine(): boolean {
    return this.#unread.length > 0
  }

  async read(): Promise<InputEvent> {
    try {
      if (!this.hasLine) this.#unread = (await this.#lines.next()).value?.reverse() ?? []
      const text = this.#unread.pop()
      return text === undefined ? END : { kind: 'line', text }
    } catch (error) {
      // Closing the stream makes a pending read fail.
      if (this.#isClosed) return END
      throw error
    }
  }

  close(): void {
    this.#isClosed = true
    if (this.#input instanceof Readable) this.#input.destroy()
  }
}

/** Yields the lines in groups, none of which is empty. A line keeps its carriage return. */
async function* linesOf(input: CommandStreams['input']): AsyncGenerator<string[], undefined> {
  const { decodeText, wholeLines } = await import('@quorumlite/load/input')
  async function* chunks(): AsyncIterable<Uint8Array> {
    for await (const chunk of input) yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk
  }
  for await (const lines of wholeLines(decodeText(chunks(), 'the script'), 'the input'))
    yield lines.replace(/\n$/, '').split('\n')
  return undefined
}

import { parseStatement } from '@quorumlite/client/internal'
import { QuorumliteError, replacesTable, type SplitStatement } from '@quorumlite/wire'
import type { CommandStreams } from '../command-types.ts'
import { ScriptSplitter } from '../load/script-splitter.ts'
import { describeError } from './describe-error.ts'
import { runDotCommand } from './dot-commands.ts'
import { History } from './history.ts'
import { runScriptStatement } from './run-script-statement.ts'
import { runStatement } from './run-statement.ts'
import { Session, type SessionOptions } from './session.ts'
import { ScriptInput, type ShellInput, TerminalInput } from './shell-input.ts'
import { ShellOutput } from './shell-output.ts'
import { WriteSeries } from './write-series.ts'

export interface ShellOptions extends SessionOptions {
  readonly streams: CommandStreams
  /**
   * Prints the errors of a script. At a terminal, errors are printed between the results instead.
   */
  readonly err: (line: string) => void
  /** Ends the shell. */
  readonly signal: AbortSignal
  readonly version: string
  /** The file for the history of lines, or undefined to store none. */
  readonly historyFile: string | undefined
}

/**
 * Runs the interactive shell, or a script if the input is not a terminal. A script ends at its
 * first error; the shell continues. Resolves with the exit code: 0, or 1 for a script that failed.
 */
export async function runShell(options: ShellOptions): Promise<number> {
  const shell = new Shell(options)
  try {
    return await shell.run()
  } finally {
    await shell.close()
  }
}

const CONTINUATION_PROMPT = '   ...> '
/** The writes that share a request may take this long, or a tenth of a lower time limit. */
const SERIES_MS_MAX = 100

class Shell {
  readonly #options: ShellOptions
  readonly #session: Session
  readonly #output: ShellOutput
  readonly #input: ShellInput
  readonly #history: History
  readonly #splitter = new ScriptSplitter()
  readonly #series: WriteSeries
  /** Aborts the running statement or dot command. */
  #running: AbortController | undefined
  /**
   * A DROP of a script, which waits for the next statement. If that completes a rebuild, they run as one
   * transaction, because the drop alone would leave orphans.
   */
  #drop: SplitStatement | undefined
  #hasEnded = false
  #lineNumber = 0
  readonly #onSignal = (): void => this.#end()

  constructor(options: ShellOptions) {
    const { streams, signal } = options
    this.#options = options
    this.#session = new Session(options)
    const seriesMs = Math.min(SERIES_MS_MAX, (options.timeoutMs ?? Infinity) / 10)
    this.#series = new WriteSeries(() => this.#session.nowMs(), seriesMs)
    this.#output = new ShellOutput(streams.output, options.err)
    this.#history = new History(options.historyFile)
    this.#input = streams.input.isTTY
      ? new TerminalInput(streams, this.#history, () => this.#interrupt())
      : new ScriptInput(streams)
    signal.addEventListener('abort', this.#onSignal, { once: true })
  }

  async run(): Promise<number> {
    // The shell connects at once, to learn the addresses of the other nodes. The node at the given
    // address may be gone by the first statement.
    this.#session.startConnecting()
    await this.#greet()
    while (!this.#hasEnded) {
      const event = await this.#input.read(this.#prompt())
      if (this.#hasEnded) break
      switch (event.kind) {
        case 'line':
          if (!(await this.#runLine(event.text)) && !this.#input.isInteractive) return 1
          break
        case 'interrupt':
          await this.#discardInput()
          break
        case 'end':
          return (await this.#runEnd()) ? 0 : 1
      }
    }
    return this.#options.signal.aborted || !(await this.#commitHeld()) ? 1 : 0
  }

  async close(): Promise<void> {
    this.#options.signal.removeEventListener('abort', this.#onSignal)
    this.#input.close()
    const wasOpen = await this.#session.close()
    if (wasOpen) await this.#printError('the open transaction was rolled back')
    const { failure } = this.#history
    if (failure) await this.#printError(`could not save the shell history: ${failure.message}`)
  }

  async #greet(): Promise<void> {
    if (!this.#input.isInteractive) return
    const { database, consistency } = this.#session
    await this.#output.line(
      `quorumlite ${this.#options.version}: database '${database}', ${consistency} reads. Enter '.help' for help, Ctrl-D to quit.`,
    )
  }

  #prompt(): string {
    if (this.#splitter.isPending) return CONTINUATION_PROMPT
    const mark = { none: '', open: '*', lost: '!' }[this.#session.transactionState]
    return `${this.#session.database}${mark}> `
  }

  /**
   * Runs a dot command, or the statements that this line completes. Returns false after an error,
   * and then skips the rest of the line.
   */
  async #runLine(line: string): Promise<boolean> {
    this.#lineNumber++
    // A command of psql has no semicolon, so as SQL it would swallow the following lines.
    if (!this.#splitter.isPending && /^\s*[.\\]/.test(line)) {
      // The splitter counts lines, too.
      this.#splitter.push('\n')
      if (!(await this.#flush()) || !(await this.#runDrop())) return false
      const context = {
        session: this.#session,
        output: this.#output,
        isInteractive: this.#input.isInteractive,
        quit: () => (this.#hasEnded = true),
      }
      const run = (signal: AbortSignal): Promise<void> =>
        runDotCommand(line, { ...context, signal })
      return this.#attempt(run, { place: `at line ${this.#lineNumber}` })
    }
    for (const statement of this.#splitter.push(`${line}\n`)) {
      if (this.#hasEnded) return false
      const endsRebuild = this.#endsRebuild(statement)
      if (this.#drop && !(await this.#runDrop(endsRebuild ? statement : undefined))) return false
      if (endsRebuild) continue
      const isAdded = this.#mayJoinWrites && this.#series.add(statement)
      if ((!isAdded || this.#series.isFull) && !(await this.#flush())) return false
      if (this.#mayBeginRebuild(statement)) this.#drop = statement
      else if (!isAdded && (this.#hasEnded || !(await this.#runStatement(statement)))) return false
    }
    // No write of rows waits for further input, which may depend on its outcome.
    return this.#input.hasLine || this.#flush()
  }

  #mayBeginRebuild({ verb }: SplitStatement): boolean {
    if (verb !== 'drop' || this.#input.isInteractive) return false
    return this.#session.sql.hasForeignKeys && this.#session.transactionState === 'none'
  }

  #endsRebuild(next: SplitStatement | undefined): boolean {
    return Boolean(this.#drop && next && replacesTable(this.#drop.text, next.text))
  }

  /** Runs the waiting DROP, if there is one, together with `rename`. Returns false after an error. */
  async #runDrop(rename?: SplitStatement): Promise<boolean> {
    const drop = this.#drop
    this.#drop = undefined
    if (!drop) return true
    // The line break ends a comment at the end of the statement.
    return this.#runStatement(rename ? { ...drop, text: `${drop.text}\n;${rename.text}` } : drop)
  }

  get #mayJoinWrites(): boolean {
    return !this.#input.isInteractive && !this.#session.timer && this.#session.isConnected
  }

  /** Runs the writes that are waiting to share a request. Returns false after an error. */
  #flush(): Promise<boolean> {
    return this.#series.flush(async (statements) => {
      let hasRun = false
      const runTogether = async (signal: AbortSignal): Promise<void> => {
        const texts = statements.map(({ text }) => text)
        hasRun = await this.#session.sql.runSeries(texts, { signal })
      }
      if (this.#hasEnded) return false
      // If an error ends the transaction, its statement cannot be found by running them again.
      const place = `in lines ${statements[0]!.line} to ${statements.at(-1)!.line}`
      if (statements.length > 1 && !(await this.#attempt(runTogether, { place }))) return false
      for (const statement of hasRun ? [] : statements)
        if (this.#hasEnded || !(await this.#runStatement(statement))) return false
      return true
    })
  }

  /**
   * Handles the end of the input, and runs a last statement that lacks its semicolon. Returns false
   * if that fails, or the script ends within a statement or a transaction.
   */
  async #runEnd(): Promise<boolean> {
    if (this.#input.isInteractive) {
      await this.#output.line('')
      return true
    }
    let last: SplitStatement | undefined
    const isComplete = await this.#attempt(async () => void (last = this.#splitter.end()))
    const endsRebuild = this.#endsRebuild(last)
    if (!(await this.#runDrop(endsRebuild ? last : undefined)) || !isComplete) return false
    if (last && !endsRebuild && !(await this.#runStatement(last))) return false
    if (!(await this.#commitHeld())) return false
    return this.#session.transactionState === 'none'
  }

  #runStatement({ text, verb, line }: SplitStatement): Promise<boolean> {
    const printsSummary = this.#input.isInteractive
    const run = printsSummary ? runStatement : runScriptStatement
    const options = { session: this.#session, output: this.#output, printsSummary }
    return this.#attempt((signal) => run(parseStatement(text, verb), { ...options, signal }), {
      text,
      place: `at line ${line}`,
    })
  }

  /** Commits the transaction that is held for the temporary objects of a script. */
  #commitHeld(): Promise<boolean> {
    return this.#attempt(() => this.#session.sql.commitHeld())
  }

  /** Runs a statement or dot command, which Ctrl-C can abort, and prints its error. */
  async #attempt(
    run: (signal: AbortSignal) => Promise<void>,
    { text, place }: { text?: string; place?: string } = {},
  ): Promise<boolean> {
    const running = new AbortController()
    this.#running = running
    try {
      await run(running.signal)
      return true
    } catch (error) {
      if (this.#output.isClosed) this.#hasEnded = true
      else
        await this.#printError(
          describeError(error, text, this.#input.isInteractive ? undefined : place),
        )
      return false
    } finally {
      this.#running = undefined
    }
  }

  /** Aborts the running statement or dot command. Returns false if nothing is running. */
  #interrupt(): boolean {
    const running = this.#running
    if (!running) return false
    running.abort(new QuorumliteError('ABORTED', 'interrupted'))
    return true
  }

  async #discardInput(): Promise<void> {
    const hadInput = this.#splitter.isPending
    this.#splitter.clear()
    await this.#output.line(hadInput ? '' : "\n(to quit, press Ctrl-D or enter '.quit')")
  }

  #end(): void {
    this.#hasEnded = true
    this.#interrupt()
    this.#input.close()
  }

  async #printError(text: string): Promise<void> {
    if (!this.#input.isInteractive) return this.#options.err(text)
    if (!this.#output.isClosed) await this.#output.line(text)
  }
}

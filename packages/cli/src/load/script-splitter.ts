import { QuorumliteError, type SplitStatement, StatementSplitter } from '@quorumlite/wire'

/**
 * Splits the script of `load` or of the shell. Unlike SQLite, it refuses text that would hide
 * statements.
 */
export class ScriptSplitter {
  readonly #splitter = new StatementSplitter()

  get isPending(): boolean {
    return this.#splitter.isPending
  }

  /** Adds whole lines, and returns the statements that end in them. @throws QuorumliteError */
  push(lines: string): SplitStatement[] {
    const statements = this.#splitter.push(lines)
    const { hidingLine } = this.#splitter
    if (hidingLine === undefined) return statements
    const message = `a comment in line ${hidingLine} ends without a line feed, so SQLite would skip the text after it: save the script with LF or CRLF line endings`
    throw new QuorumliteError('SQL_ERROR', message)
  }

  /** Returns a last statement that lacks its semicolon. @throws QuorumliteError */
  end(): SplitStatement | undefined {
    const { pendingLine } = this.#splitter
    const last = this.#splitter.end()
    if (last !== 'broken') return last
    const message = `the script ends with an unterminated string, comment or trigger, in the statement at line ${pendingLine}`
    throw new QuorumliteError('SQL_ERROR', message)
  }

  clear(): void {
    this.#splitter.clear()
  }
}

const LINE_BREAK = /\r\n?|\n/g

/**
 * A text that is edited in a text area. A text area turns every line ending into LF, so the real
 * line endings are kept here.
 */
export class EditedText {
  /** The text as the text area has it. */
  readonly shown: string
  readonly #endings: readonly string[]
  /** The ending for a new line. */
  readonly #usual: string

  static of(text: string): EditedText {
    const endings = text.match(LINE_BREAK) ?? []
    const isCrlf = 2 * endings.filter((ending) => ending === '\r\n').length > endings.length
    return new EditedText(text.replace(LINE_BREAK, '\n'), endings, isCrlf ? '\r\n' : '\n')
  }

  private constructor(shown: string, endings: readonly string[], usual: string) {
    this.shown = shown
    this.#endings = endings
    this.#usual = usual
  }

  get value(): string {
    let line = 0
    return this.shown.replaceAll('\n', () => this.#endings[line++]!)
  }

  /** Returns the text after one edit. Line breaks that the edit has not touched keep their ending. */
  changedTo(next: string): EditedText {
    const added = countBreaks(next) - this.#endings.length
    if (added === 0) return new EditedText(next, this.#endings, this.#usual)
    let common = 0
    while (common < next.length && next[common] === this.shown[common]) common++
    const at = countBreaks(next.slice(0, common))
    const endings = [
      ...this.#endings.slice(0, at),
      ...Array.from({ length: Math.max(0, added) }, () => this.#usual),
      ...this.#endings.slice(at + Math.max(0, -added)),
    ]
    return new EditedText(next, endings, this.#usual)
  }
}

function countBreaks(text: string): number {
  return text.split('\n').length - 1
}

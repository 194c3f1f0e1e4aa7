export interface ProgressLine {
  readonly show: (words: string) => void
  readonly clear: () => void
}

/** On a terminal, one line that is overwritten; otherwise one line for each step. */
export function createProgressLine(stream: NodeJS.WriteStream): ProgressLine {
  if (!stream.isTTY) {
    return { show: (words) => void stream.write(`${words}\n`), clear: () => undefined }
  }
  return {
    // A line that is wider than the terminal would wrap, and could not be overwritten.
    show: (words) => void stream.write(`\r\x1b[K${words.slice(0, stream.columns - 1)}`),
    clear: () => void stream.write('\r\x1b[K'),
  }
}

import { InvalidArgumentError, type Command } from '@commander-js/extra-typings'
import type { ProgressLine } from './progress-line.ts'

/**
 * Gives a command its help, options and action. The exit code is 0 unless the action throws or
 * calls `setExitCode`.
 */
export type DefineCommand = (
  command: Command,
  io: CommandIo,
  setExitCode: (code: number) => void,
) => void

/** Input and output of a command. Tests replace them. */
export interface CommandIo {
  readonly out: (line: string) => void
  readonly err: (line: string) => void
  /** Shows a progress line, which the next output removes. */
  readonly progress: ProgressLine
  /** The raw streams, for commands that read standard input or need the terminal. */
  readonly streams?: CommandStreams
  /** Aborts on SIGINT, SIGTERM and SIGHUP. */
  readonly signal: AbortSignal
}

export interface CommandStreams {
  readonly input: NodeJS.ReadStream | (NodeJS.ReadableStream & { readonly isTTY?: boolean })
  readonly output: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly rows?: number
  }
}

export const JSON_HELP = 'print the result as one line of JSON on standard output'

/** An error that is reported as INVALID_ARGUMENT, and refers to the help of the command. */
export function usage(message: string): Error {
  return new InvalidArgumentError(message)
}

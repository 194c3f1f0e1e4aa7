export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/**
 * The structured fields of a log line. They include no secrets, and no values of parameters or
 * rows.
 */
export interface LogFields {
  /** The `kind` of a `NodeEvent`, or `started`, `waiting`, `ready`, `failed`, `stopped`. */
  readonly event: string
  /** The id of this node, once it has started. */
  readonly node?: number
  /**
   * The number of earlier lines of this kind of event that were left out because there were too
   * many.
   */
  readonly suppressed?: number
  readonly [field: string]: unknown
}

/**
 * Receives the log of a node, in the thread that opened it. The methods are called like those of
 * pino. A logger that also has a method `log`, like `console`, gets one line of text instead.
 * Exceptions and rejections are ignored.
 */
export type Logger = Readonly<Record<LogLevel, (fields: LogFields, message: string) => unknown>>

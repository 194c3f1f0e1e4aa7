/** Writes one line of the supervisor's log. The message says what happened, and what to do. */
export type Log = (level: 'info' | 'warn' | 'error', message: string) => void

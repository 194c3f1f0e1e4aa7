import { LOG_LEVELS, type Logger, type LogLevel } from '@quorumlite/node'
import { choice, type CommandIo, type OptionValues } from '../../command.ts'
import { toJson } from '../../output.ts'

/** The logger of `quorumlite start`, by `--log-level` and `--json`. It writes to standard error. */
export function createStartLog(options: OptionValues, io: CommandIo): Logger {
  const lowest = LOG_LEVELS.indexOf(choice(options, 'log-level', LOG_LEVELS, 'start') ?? 'info')
  const isJson = options['json'] === true
  const at =
    (level: LogLevel): Logger[LogLevel] =>
    (fields, msg) => {
      if (LOG_LEVELS.indexOf(level) < lowest && fields.event !== 'audit') return
      // The command ends with the same error as text.
      if (fields.event === 'failed' && !isJson) return
      const time = new Date().toISOString()
      io.progress?.('')
      if (isJson) io.err(toJson({ time, level, msg, ...fields }))
      else io.err(`${time} ${level.toUpperCase().padEnd(5)} ${msg}`)
    }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}

import { parseArgs, type ParseArgsConfig } from 'node:util'
import type { ConsistencyLevel } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

type Options = NonNullable<ParseArgsConfig['options']>
export type OptionValues = Record<string, string | boolean | (string | boolean)[] | undefined>

export interface Invocation {
  readonly options: OptionValues
  readonly positionals: readonly string[]
  readonly io: CommandIo
}

/** Input and output of a command. Tests replace them. */
export interface CommandIo {
  readonly out: (line: string) => void
  readonly err: (line: string) => void
  /** Replaces the progress line; '' removes it. Undefined if the output is not a terminal. */
  readonly progress?: ((line: string) => void) | undefined
  /** For commands that read standard input. */
  readonly streams?: CommandStreams
  /** Aborts on SIGINT and SIGTERM. */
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

export interface Command {
  readonly name: string
  readonly help: string
  readonly options: Options
  /** Resolves with the exit code. */
  readonly run: (invocation: Invocation) => Promise<number>
}

/** The options of all commands that connect to a cluster. */
export const CONNECT_OPTIONS: Options = {
  connect: { type: 'string', short: 'c', multiple: true },
  token: { type: 'string' },
  secret: { type: 'string', short: 's' },
  'timeout-ms': { type: 'string' },
  json: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
}

export const CONNECT_HELP: string = `  -c, --connect ADDRESS    host:port of a node; repeatable (one node that answers is enough)
      --token FILE         a token, instead of the secret (default: $QUORUMLITE_TOKEN_FILE, or the text in $QUORUMLITE_TOKEN)
  -s, --secret FILE        the cluster's secret (default: $QUORUMLITE_SECRET_FILE)
      --timeout-ms N       how long to wait for an answer (default: 10000)
      --json               one line of JSON on standard output
  -h, --help               this text`

export function parse(command: Command, args: readonly string[]): Omit<Invocation, 'io'> {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      options: command.options,
      allowPositionals: true,
    })
    return { options: values as OptionValues, positionals }
  } catch (cause) {
    const message = cause instanceof Error ? cause.message : String(cause)
    throw usage(message, command.name)
  }
}

/** An error that refers to the help of a command. */
export function usage(message: string, command: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message, {
    hint: `See 'quorumlite ${command} --help'.`,
  })
}

export function text(options: OptionValues, name: string): string | undefined {
  const value = options[name]
  return typeof value === 'string' ? value : undefined
}

export function texts(options: OptionValues, name: string): string[] {
  const value = options[name]
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : []
}

/** @throws QuorumliteError INVALID_ARGUMENT if the value is not a whole number */
export function count(
  options: OptionValues,
  name: string,
  fallback: number,
  command: string,
): number {
  const value = text(options, name)
  if (value === undefined) return fallback
  if (/^\d+$/.test(value)) return Number(value)
  throw usage(`--${name} must be a whole number, not '${value}'`, command)
}

/** @throws QuorumliteError INVALID_ARGUMENT if the option is given, and is none of `choices` */
export function choice<Choice extends string>(
  options: OptionValues,
  name: string,
  choices: readonly Choice[],
  command: string,
): Choice | undefined {
  const value = text(options, name)
  const found = choices.find((known) => known === value)
  if (found === value) return found
  throw usage(`--${name} must be one of ${choices.join(', ')}, not '${value}'`, command)
}

/**
 * Splits the arguments of a command with actions. `counts` has the number of arguments of each action; the default is `list`.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function parseAction<Action extends string>(
  [name = 'list', ...args]: readonly string[],
  counts: Readonly<Record<Action, number>>,
  command: string,
): [Action, ...string[]] {
  const actions = Object.keys(counts) as Action[]
  const action = actions.find((known) => known === name)
  if (!action) throw usage(`the action must be one of ${actions.join(', ')}`, command)
  if (args.length === counts[action]) return [action, ...args]
  throw usage(`'${action}' takes ${counts[action]} arguments, not ${args.length}`, command)
}

const UNIT_MS: Readonly<Record<string, number>> = { s: 1e3, m: 60e3, h: 3_600e3, d: 86_400e3 }

/** In milliseconds. @throws QuorumliteError INVALID_ARGUMENT if the value is not like `90s`, `30m`, `6h` or `1d` */
export function duration(options: OptionValues, name: string, command: string): number | undefined {
  const value = text(options, name)
  if (value === undefined) return undefined
  if (/^[1-9]\d*[smhd]$/.test(value)) return Number.parseInt(value) * UNIT_MS[value.at(-1)!]!
  throw usage(`--${name} must be a duration like 90s, 30m, 6h or 1d, not '${value}'`, command)
}

export const CONSISTENCY_LEVELS: readonly ConsistencyLevel[] = ['linearizable', 'session', 'stale']

export function consistency(options: OptionValues, command: string): ConsistencyLevel {
  return choice(options, 'consistency', CONSISTENCY_LEVELS, command) ?? 'linearizable'
}

import type { Command, Option } from '@commander-js/extra-typings'
import { checkPath, takesPath } from './check-paths.ts'
import { usage } from './command-types.ts'

/** These flags take the path of a file. A variable with the shorter name would hold its content. */
const OF_FILES: ReadonlySet<string> = new Set(['secret', 'join-token'])

/** `--memory-mib` becomes QUORUMLITE_MEMORY_MIB. */
export function variableOf(option: Option): string {
  const name = option.name()
  return `QUORUMLITE_${name}${OF_FILES.has(name) ? '_FILE' : ''}`.toUpperCase().replaceAll('-', '_')
}

/**
 * Whether Kubernetes has set this variable for a Service, such as one named `quorumlite-http`. The
 * value tells a Service's NAME_PORT from the variable of a flag such as `--port`.
 * See https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables.
 */
export function isServiceLink(name: string, value: string): boolean {
  if (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value)) return true
  return /_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$/.test(name)
}

/**
 * Sets each flag that was not passed on the command line from its environment variable, unless the
 * variable is empty. Commander's built-in support would treat `QUORUMLITE_BOOTSTRAP=0` as true.
 *
 * @throws a usage error that includes the variable's name
 */
export function applyEnvironment(command: Command, environment: NodeJS.ProcessEnv): void {
  /** The variable that has set each value. A flag and its negation set the same one. */
  const sources = new Map<string, string>()
  for (const option of command.options) {
    const [variable, key] = [variableOf(option), option.attributeName()]
    const text = environment[variable]
    if (!text || isServiceLink(variable, text)) continue
    if (command.getOptionValueSource(key) === 'cli') continue
    if (takesPath(option)) checkPath(variable, text)
    let value: unknown
    try {
      value = parse(option, text)
    } catch (error) {
      throw usage(`${variable} is invalid. ${(error as Error).message}`)
    }
    if (value === undefined) continue
    if (sources.has(key)) throw usage(`${sources.get(key)} cannot be used with ${variable}`)
    sources.set(key, variable)
    command.setOptionValueWithSource(key, value, 'env')
  }
}

/** Splits the value of a variable that holds a list. */
export function splitList(text: string): string[] {
  return text.split(',').map((item) => item.trim())
}

function parse(option: Option, text: string): unknown {
  if (/^(["']).*\1\s*$/.test(text)) throw usage('It must not be in quotes.')
  if (!option.required) {
    if (!/^(1|true|0|false)\r?$/.test(text)) throw usage('It must be 1 or 0.')
    return /^(1|true)/.test(text) ? !option.negate : undefined
  }
  const value: unknown = option.parseArg?.(text, undefined) ?? text
  if (typeof value === 'string' && /\p{Cc}/u.test(value))
    throw usage('It must not contain a control character, such as a carriage return.')
  // A flag that can be repeated takes a list with commas.
  return Array.isArray(value) ? splitList(text) : value
}

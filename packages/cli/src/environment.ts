import type { Command, Option } from '@commander-js/extra-typings'
import { usage } from './command-types.ts'
import { describeRename, RENAMED_FLAGS } from './renamed-flags.ts'

/** These flags take the path of a file. A variable with the shorter name would hold its content. */
const OF_FILES: ReadonlySet<string> = new Set(['secret', 'join-token'])

/** `--memory-mib` becomes QUORUMLITE_MEMORY_MIB. */
function variableOf(flag: string): string {
  const name = flag.slice('--'.length)
  return `QUORUMLITE_${name}${OF_FILES.has(name) ? '_FILE' : ''}`.toUpperCase().replaceAll('-', '_')
}

/**
 * Sets each flag that was not passed on the command line from its environment variable, unless the
 * variable is empty. Commander's built-in support would treat `QUORUMLITE_BOOTSTRAP=0` as true.
 *
 * @throws a usage error that includes the variable's name
 */
export function applyEnvironment(command: Command, environment: NodeJS.ProcessEnv): void {
  for (const [oldFlag, flag] of RENAMED_FLAGS) {
    if (environment[variableOf(oldFlag)] && command.options.some(({ long }) => long === flag))
      throw usage(describeRename(variableOf(oldFlag), variableOf(flag)))
  }
  for (const option of command.options) {
    const [variable, key] = [variableOf(`--${option.name()}`), option.attributeName()]
    const text = environment[variable]
    if (!text || command.getOptionValueSource(key) === 'cli') continue
    try {
      const value = parse(option, text)
      if (value !== undefined) command.setOptionValueWithSource(key, value, 'env')
    } catch (error) {
      throw usage(`${variable} is invalid. ${(error as Error).message}`)
    }
  }
}

/** Splits the value of a variable that holds a list. */
export function splitList(text: string): string[] {
  return text.split(',').map((item) => item.trim())
}

function parse(option: Option, text: string): unknown {
  if (!option.required) {
    if (!/^(1|true|0|false)$/.test(text)) throw usage('It must be 1 or 0.')
    return /^(1|true)$/.test(text) ? !option.negate : undefined
  }
  const value: unknown = option.parseArg?.(text, undefined) ?? text
  // A flag that can be repeated takes a list with commas.
  return Array.isArray(value) ? splitList(text) : value
}

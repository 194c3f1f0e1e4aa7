// The help's placeholder says that an option or argument takes a path, so no command can forget
// this check.

import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings'
import { rule } from '@quorumlite/wire'
import { usage } from './command-types.ts'

const PLACEHOLDER = /^(FILE|DIR|DIRECTORY|URL)$/

export function takesPath({ flags }: Option): boolean {
  return PLACEHOLDER.test(/<(\w+)>/.exec(flags)?.[1] ?? '')
}

/** Checks the paths and URLs on the command line of an action. @throws a usage error */
export function checkPaths(action: CommandUnknownOpts): void {
  for (const [i, argument] of action.registeredArguments.entries())
    if (PLACEHOLDER.test(argument.name())) checkPath(argument.name(), action.processedArgs[i])
  for (let command: typeof action | null = action; command; command = command.parent) {
    for (const option of command.options.filter(takesPath))
      checkPath(`--${option.name()}`, command.getOptionValue(option.attributeName()))
  }
}

/** `value` is a path, a `{ file }` or a list of paths. @throws a usage error */
export function checkPath(name: string, value: unknown): void {
  for (const item of [value].flat()) {
    const problem = rule.problemOfPath((item as { file?: string } | undefined)?.file ?? item)
    if (problem) throw usage(`${name} ${problem}`)
  }
}

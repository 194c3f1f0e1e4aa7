// A misspelled variable would be ignored, and could leave a node without its backup.

import { Command, type CommandUnknownOpts } from '@commander-js/extra-typings'
import { nearestName } from '@quorumlite/wire'
import { checkPath } from './check-paths.ts'
import { type CommandIo, usage } from './command-types.ts'
import { isServiceLink, variableOf } from './environment.ts'

const PREFIX = 'QUORUMLITE_'
/** Commands other than `start` and `run` read these paths. */
const PATH_VARIABLES = ['DATA', 'SECRET_FILE', 'TOKEN_FILE', 'HISTORY'].map((it) => PREFIX + it)
/** `quorumlite dev` suggests QUORUMLITE_URL for the application. */
const GENERAL_VARIABLES = [
  ...PATH_VARIABLES,
  ...['PEERS', 'TOKEN', 'JOIN_TOKEN', 'WEBHOOK_SECRET', 'THREAD_OPTIONS', 'URL'].map(
    (it) => PREFIX + it,
  ),
]
const FOR_PROGRAM = /^QUORUMLITE_APP_ENV_./

/**
 * Rejects the variables that no command reads. Those of other commands are accepted, because one
 * environment usually serves several. An empty variable counts as unset.
 *
 * @throws a usage error, which never includes a value
 */
export async function checkEnvironment(
  command: CommandUnknownOpts,
  environment: NodeJS.ProcessEnv,
  io: CommandIo,
): Promise<void> {
  for (const name of PATH_VARIABLES) checkPath(name, environment[name])
  const own = ['start', 'run'].includes(command.name()) ? command.options.map(variableOf) : []
  const others = Object.entries(environment)
    .filter(([name, value]) => value && !isServiceLink(name, value) && !FOR_PROGRAM.test(name))
    .map(([name]) => name)
    .filter((name) => normalize(name).startsWith(PREFIX))
    .filter((name) => !GENERAL_VARIABLES.includes(name) && !own.includes(name))
  if (others.length === 0) return
  // A node must honor every variable, so `start` does not accept those that only `run` reads.
  const known = [...(own.length > 0 ? own : await nodeVariables(io)), ...GENERAL_VARIABLES]
  // A name in another style, such as lower case, counts only if it stands for an unset variable.
  const isUnknown = (name: string): boolean =>
    name.startsWith(PREFIX)
      ? !known.includes(name)
      : known.includes(normalize(name)) && !environment[normalize(name)]
  const described = others
    .filter(isUnknown)
    .map((name) => `${escape(name)} (the closest match is ${nearestName(normalize(name), known)})`)
  if (described.length === 0) return
  throw usage(
    `unknown environment variable ${described.join(', ')}. The prefix ${PREFIX} is reserved, so correct, rename or unset the variable`,
  )
}

/** `run` has every flag of `start`. Its code is loaded only if a variable is still unexplained. */
async function nodeVariables(io: CommandIo): Promise<string[]> {
  const command = new Command()
  const { define } = await import('./commands/program/run.ts')
  define(command, io, () => undefined)
  return command.options.map(variableOf)
}

/** `trim` also removes the byte order mark that the first name in a file may have. */
function normalize(name: string): string {
  return name.trim().toUpperCase().replaceAll('-', '_')
}

function escape(name: string): string {
  return name.replaceAll(/[^!-~]/g, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

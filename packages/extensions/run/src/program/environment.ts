/** A variable with this prefix is passed to the program under the rest of its name. */
export const APP_VARIABLE_PREFIX = 'QUORUMLITE_APP_ENV_'

/** These select the archive's credentials or endpoint. */
export const ARCHIVE_VARIABLE: RegExp = /^AWS_(?!(DEFAULT_)?REGION$)/

/** Returns the environment for the program, which must not be able to delete its own backups. */
export function programEnvironment(
  own: NodeJS.ProcessEnv,
  hasS3Archive: boolean,
): NodeJS.ProcessEnv {
  const variables = Object.entries(own)
  const inherited = variables.filter(([name]) => !(hasS3Archive && ARCHIVE_VARIABLE.test(name)))
  const added = variables
    .filter(([name]) => name.startsWith(APP_VARIABLE_PREFIX))
    .map(([name, value]) => [name.slice(APP_VARIABLE_PREFIX.length), value] as const)
  return Object.fromEntries([...inherited, ...added])
}

/** The flags that took a duration as a bare number, each with the flag that replaces it. */
export const RENAMED_FLAGS: ReadonlyMap<string, string> = new Map([
  ['--answer-ms', '--response-timeout'],
  ['--drain-ms', '--drain-timeout'],
  ['--interval-ms', '--interval'],
  ['--replace-after-ms', '--replace-after'],
  ['--seconds', '--duration'],
  ['--slow-ms', '--slow-threshold'],
  ['--timeout-ms', '--timeout'],
])

export function describeRename(oldName: string, newName: string): string {
  return `${oldName} was replaced by ${newName}, which takes a duration such as 500ms or 5s`
}

// Runs the programs that read the deployment files. They are taken from PATH, where
// `install_deployment_tools` of .ci/checks.sh puts them.

import { execFile, type ExecFileOptions } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { ROOT } from '../architecture/sources.ts'

export const DEPLOY = join(ROOT, 'examples/deploy')
export const CHART = join(DEPLOY, 'chart')

/** Arguments of Helm for the two kinds of pods, each with the archive, the gateway and metrics. */
const PLAIN_VALUES = ['--values', join(DEPLOY, 'production-values.yaml')]
export const VARIANTS = [
  { kind: 'plain nodes', values: PLAIN_VALUES, isEmbedded: false },
  {
    kind: 'a service with an embedded node',
    values: [...PLAIN_VALUES, '--values', join(DEPLOY, 'service/values.yaml')],
    isEmbedded: true,
  },
] as const

/**
 * Says whether the programs are on the PATH, so that a test can be skipped without them.
 *
 * @throws if one is missing and QL_REQUIRE_DEPLOYMENT_TOOLS is set, as in .ci/nightly
 */
export function areInstalled(...programs: string[]): boolean {
  const directories = (process.env['PATH'] ?? '').split(delimiter)
  const missing = programs.filter(
    (name) => !directories.some((each) => existsSync(join(each, name))),
  )
  if (missing.length > 0 && process.env['QL_REQUIRE_DEPLOYMENT_TOOLS'])
    throw new Error(`The PATH lacks ${missing.join(', ')}. See install_deployment_tools in .ci.`)
  return missing.length === 0
}

/** Runs a program to its end. It rejects with the output if the exit code is not 0. */
export async function run(
  program: string,
  args: readonly string[],
  options: Pick<ExecFileOptions, 'cwd' | 'env'> = {},
): Promise<{ stdout: string; stderr: string }> {
  try {
    return await promisify(execFile)(program, args, { cwd: ROOT, ...options, encoding: 'utf8' })
  } catch (cause) {
    // The message has the command and its standard error, but linters report on standard output.
    const { message, stdout = '' } = cause as Error & { stdout?: string }
    throw new Error(`${message}\n${stdout}`, { cause })
  }
}

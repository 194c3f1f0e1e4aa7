import { execFile } from 'node:child_process'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'

const require = createRequire(import.meta.url)

/** The built script of the `quorumlite` command. */
export const MAIN: string = require.resolve('@quorumlite/cli/dist/main.js')

/** Runs the `quorumlite` command in a new process, and returns its standard output. */
export async function runCommand(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout
}

import { execFile } from 'node:child_process'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'

/** The built script of the `quorumlite` command. */
export const MAIN: string = createRequire(import.meta.url).resolve('@quorumlite/cli/dist/main.js')

/** Runs the `quorumlite` command in a new process, and returns its standard output. */
export async function runCommand(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout
}

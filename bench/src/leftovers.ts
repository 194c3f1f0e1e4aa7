// Removes processes and directories of the benchmark when it ends, also after Ctrl-C.

import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'

const children = new Map<ChildProcess, NodeJS.Signals>()
const directories = new Set<string>()

/** Kills the process when this one ends. */
export function endWithUs(child: ChildProcess, signal: NodeJS.Signals = 'SIGKILL'): void {
  children.set(child, signal)
  child.once('exit', () => children.delete(child))
}

/** The directory is deleted by `removeDirectory`, or when this process ends. */
export function makeDirectory(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), `quorumlite-${name}-`))
  directories.add(directory)
  return directory
}

export function removeDirectory(directory: string): void {
  // Retries, since a process that was just killed may still have created a file.
  rmSync(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 20 })
  directories.delete(directory)
}

function removeAll(): void {
  for (const [child, signal] of children) child.kill(signal)
  for (const directory of directories) removeDirectory(directory)
}

/** Called once, in the process that the user started. */
export function removeLeftoversAtExit(): void {
  process.once('exit', removeAll)
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // By convention, a process that was ended by a signal has this exit code. The 'exit' handler
    // cleans up.
    process.once(signal, () => process.exit(128 + constants.signals[signal]))
  }
}

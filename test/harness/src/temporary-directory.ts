import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const directories = new Set<string>()

/**
 * Creates an empty directory named `quorumlite-NAME-XXXXXX`, which only the current user can
 * access. Delete it with `removeDirectory`.
 */
export function makeDirectory(name: string, parent: string = tmpdir()): string {
  const directory = mkdtempSync(join(parent, `quorumlite-${name}-`))
  directories.add(directory)
  return directory
}

/** Deletes a directory and its contents, if it exists. */
export function removeDirectory(directory: string): void {
  // A process that was just killed can still create a file, or hold one open on Windows.
  rmSync(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 20 })
  directories.delete(directory)
}

/** Deletes every remaining directory that `makeDirectory` created in this process. */
export function removeAllDirectories(): void {
  for (const directory of directories) removeDirectory(directory)
}

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const directories = new Set<string>()

export interface TemporaryDirectory extends Disposable {
  readonly location: string
}

/**
 * Creates an empty directory that only the current user can access: `quorumlite-NAME-XXXXXX` in the
 * system's temporary directory, or `NAME-XXXXXX` in `parent`. Delete it with `removeDirectory`.
 */
export function makeDirectory(name: string, parent?: string): string {
  const prefix = parent === undefined ? join(tmpdir(), `quorumlite-${name}`) : join(parent, name)
  const directory = mkdtempSync(`${prefix}-`)
  directories.add(directory)
  return directory
}

/** Creates a directory that is deleted at the end of a `using` scope. */
export function temporaryDirectory(name = 'test'): TemporaryDirectory {
  const location = makeDirectory(name)
  return { location, [Symbol.dispose]: () => removeDirectory(location) }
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

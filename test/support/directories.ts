// Ties the harness's temporary directories to vitest's hooks. Hooks run in reverse order, so create
// a directory before registering the cleanup of anything that uses it.

import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { afterAll, onTestFinished } from 'vitest'

/** Creates a directory that is deleted when the current test finishes. */
export function directoryForTest(name = 'test'): string {
  const directory = makeDirectory(name)
  onTestFinished(() => removeDirectory(directory))
  return directory
}

/** Creates a directory that is deleted after the last test of the current file or `describe`. */
export function directoryForSuite(name: string): string {
  const directory = makeDirectory(name)
  afterAll(() => removeDirectory(directory))
  return directory
}

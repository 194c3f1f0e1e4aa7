import { promises } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type MockInstance, onTestFinished, vi } from 'vitest'

/** Makes a function of `node:fs/promises` fail with the error `code` until the end of the test. */
export function failSystemCall(
  name: 'link' | 'mkdtemp' | 'open' | 'readdir' | 'unlink',
  code: string,
): MockInstance {
  const error = Object.assign(new Error(`${code}: ${name} has failed`), { code, syscall: name })
  const call = vi.spyOn(promises, name).mockRejectedValue(error)
  syncBuiltinESMExports()
  onTestFinished(() => {
    call.mockRestore()
    syncBuiltinESMExports()
  })
  return call
}

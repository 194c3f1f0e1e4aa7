import { open, type FileHandle } from 'node:fs/promises'
import { onTestFinished, vi } from 'vitest'

/** Until the end of this test, `writeFile` of any open file fails as on a full disk. */
export async function failFileWrites(): Promise<void> {
  const handle = await open(new URL(import.meta.url))
  await handle.close()
  const error = Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
  const spy = vi
    .spyOn(Object.getPrototypeOf(handle) as FileHandle, 'writeFile')
    .mockRejectedValue(error)
  onTestFinished(() => spy.mockRestore())
}

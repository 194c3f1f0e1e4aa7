// A browser hits this order of events only now and then, so a script stands in for IndexedDB.

import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { IndexedDbVfs } from '../../../packages/extensions/sync/src/browser/worker/indexed-db-vfs.ts'

/** Returns a request or a transaction that calls one of its handlers once the caller has set it. */
function firing(handler: string, target: Record<string, unknown>): object {
  queueMicrotask(() => (target[handler] as () => void)())
  return target
}

test('a commit during which the storage is cleared fails, and leaves no unhandled error', async () => {
  const error = new DOMException('The connection was closed.', 'AbortError')
  const store = { put: () => undefined, get: () => firing('onerror', { error }) }
  const abort = vi.fn(() => {
    throw new DOMException('The transaction has finished.', 'InvalidStateError')
  })
  const transaction = vi
    .fn()
    .mockImplementationOnce(() => firing('oncomplete', { objectStore: () => store }))
    .mockReturnValueOnce({ objectStore: () => store, error: null, abort })
  vi.stubGlobal('indexedDB', { open: () => firing('onsuccess', { result: { transaction } }) })
  const onUnhandled = vi.fn()
  process.on('unhandledRejection', onUnhandled)
  onTestFinished(() => {
    process.off('unhandledRejection', onUnhandled)
    vi.unstubAllGlobals()
  })

  const vfs = await IndexedDbVfs.open('copy')
  await expect(vfs.remove('main')).rejects.toBe(error)
  await setImmediate()
  expect(abort).toHaveBeenCalled()
  expect(onUnhandled).not.toHaveBeenCalled()
})

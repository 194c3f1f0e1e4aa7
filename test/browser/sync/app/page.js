// The page of the tests of sync. They call `openTab`, and work with what it returns.

import { openSynced } from '@quorumlite/sync/browser'

globalThis.openTab = async ({ name, storage, ...options }) => {
  const workers = []
  const db = await openSynced({
    url: 'sync',
    name,
    headers: async () => ({ 'x-user': 'ann' }),
    worker() {
      const worker = new Worker(new URL('./worker.js', import.meta.url), { type: 'module' })
      worker.postMessage({ storage })
      workers.push(worker)
      return worker
    },
    ...options,
  })
  return {
    db,
    workersStarted: () => workers.length,
    killWorker: () => workers.at(-1).terminate(),
    /** Resolves, once the worker knows of `point`, with a promise of its stop there. */
    async stopAt(point) {
      const { port1, port2 } = new MessageChannel()
      const next = () => new Promise((resolve) => (port1.onmessage = resolve))
      workers.at(-1).postMessage({ point }, [port2])
      await next()
      return { stopped: next() }
    },
  }
}

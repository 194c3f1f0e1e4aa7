// The page of ../src/suites/sync/first-sync.ts. Neither time includes the start of SQLite.

import { openSynced } from '@quorumlite/sync/browser'

/** Measures from the first request until the copy is complete. */
globalThis.firstSync = async ({ storage, name }) => {
  let beganMs
  let progressSteps = 0
  const db = await openSynced({
    url: '/sync',
    name,
    headers() {
      beganMs ??= performance.now()
      return {}
    },
    worker() {
      const worker = new Worker(new URL('./sync-worker.js', import.meta.url), { type: 'module' })
      worker.postMessage({ storage })
      return worker
    },
  })
  await new Promise((resolve, reject) => {
    db.onStatus(({ syncedAt, progress, error }) => {
      if (progress) progressSteps++
      if (error) reject(new Error(error.message))
      if (syncedAt) resolve()
    })
  })
  const totalMs = performance.now() - beganMs
  const [{ rows }] = await db.query('select count(*) as rows from account')
  return { totalMs, rows, progressSteps }
}

globalThis.insertDirectly = (options) => {
  const worker = new Worker(new URL('./direct-worker.js', import.meta.url), { type: 'module' })
  worker.postMessage(options)
  return new Promise((resolve) => (worker.onmessage = ({ data }) => resolve(data)))
}

// Inserts through a gateway in a separate process, with the requests that `@libsql/client` sends.
// It uses `node:http`, because `fetch` takes more processor time than the gateway does.

import { randomBytes } from 'node:crypto'
import { Agent, request } from 'node:http'
import { serveFork, type ProcessSummary } from './load.ts'
import { measureCalls } from './measure-calls.ts'

export interface HttpLoadSettings {
  /** Each caller has its own connection to it. */
  readonly url: string
  readonly token: string
  readonly callers: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly firstKey: number
}

const BLOBS = Array.from({ length: 1024 }, () => randomBytes(100).toString('base64'))

function callerOf(
  { url, token, callers, firstKey }: HttpLoadSettings,
  caller: number,
): () => Promise<void> {
  const { hostname: host, port } = new URL(url)
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const options = { host, port, path: '/v2/pipeline', method: 'POST', agent, headers }
  let key = firstKey + caller
  return () =>
    new Promise((resolve, reject) => {
      const args = [
        { type: 'integer', value: String((key += callers)) },
        { type: 'blob', base64: BLOBS[key % BLOBS.length] },
      ]
      const stmt = { sql: 'INSERT INTO kv(k,v) VALUES(?,?)', args, named_args: [], want_rows: true }
      const sent = request(options, (response) => {
        let text = ''
        response.on('data', (chunk: Buffer) => (text += chunk.toString()))
        response.on('end', () =>
          text.includes('"affected_row_count":1') ? resolve() : reject(new Error(text)),
        )
      })
      sent.on('error', reject)
      sent.end(JSON.stringify({ requests: [{ type: 'execute', stmt }, { type: 'close' }] }))
    })
}

await serveFork<HttpLoadSettings>(async (settings, began): Promise<ProcessSummary> => {
  const callers = Array.from({ length: settings.callers }, (_, i) => callerOf(settings, i))
  await measureCalls(callers, settings.warmUpSeconds)
  began()
  const before = process.cpuUsage()
  const summary = await measureCalls(callers, settings.seconds)
  const { user, system } = process.cpuUsage(before)
  return { ...summary, cpuMicrosPerOp: (user + system) / summary.operations }
})

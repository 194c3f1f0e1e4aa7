import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { FakeS3 } from './fake-s3.ts'

/** Serves a simulated S3 on loopback until the test ends, for nodes and commands. Returns its URL. */
export async function serveS3(fetch: FakeS3['fetch']): Promise<string> {
  const server = createServer((request, response) => {
    const answer = async (): Promise<void> => {
      const body = await buffer(request)
      const headers = request.headers as Record<string, string>
      const init = { method: request.method!, headers, body: body.length > 0 ? body : null }
      const reply = await fetch(`http://store${request.url}`, init)
      const bytes = Buffer.from(await reply.arrayBuffer())
      response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(bytes)
    }
    answer().catch(() => response.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => server.close().closeAllConnections())
  return `s3://bucket?endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

import { createServer } from 'node:http'
import { expect, test } from 'vitest'
import { exchange, listen, RawClient, startGate, until } from './gates.ts'

const CHUNK = Buffer.alloc(64 * 1024)
/** Each blocked download through a tunnel holds a stream window, and these exceed the limit. */
const CLIENTS = 150

test('clients that stop reading are disconnected at an overall limit, and others are served', async () => {
  const program = createServer((request, response) => {
    if (request.url === '/') return void response.end('ok')
    const fill = (): void => {
      while (response.write(CHUNK));
    }
    response.on('drain', fill)
    fill()
  })
  const primary = await startGate({ appPort: await listen(program) })
  primary.gate.serve(() => Promise.resolve())
  const { gate, port, warnings } = await startGate()
  gate.forwardTo(primary.address)
  for (let i = 0; i < CLIENTS; i++)
    new RawClient(port, 'GET /endless HTTP/1.1\r\nHost: shop.example\r\n\r\n').socket.pause()
  await until(() => warnings.some((it) => /disconnected the \d+ slowest clients/.test(it)))
  expect(await exchange(port)).toMatch(/200 OK.*ok$/s)
})

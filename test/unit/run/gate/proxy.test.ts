import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import { createServer as createTcpServer, type Server, type Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { systemClock } from '@quorumlite/runtime'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import type { GateOptions } from '../../../../packages/extensions/run/src/gate/gate.ts'
import { ProgramSocket } from '../../../../packages/extensions/run/src/gate/program-socket.ts'
import { Commits, exchange, listen, RawClient, startGate, until } from './gates.ts'

const OK = 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'
const WEBSOCKET = ['Connection: Upgrade', 'Upgrade: websocket']

const httpEcho = (): Server => createServer((request, response) => request.pipe(response))
const tcpEcho = (): Server => createTcpServer((socket) => socket.pipe(socket))
const onRequest = (act: (socket: Socket) => void): Server =>
  createTcpServer((socket) => socket.once('data', () => act(socket)))

describe.each(['the primary', 'another machine'])('the gate of %s', (where) => {
  async function start(program: Server, options: Partial<GateOptions> = {}) {
    const appPort = await listen(program)
    const primary = await startGate({ ...options, appPort })
    const commits = new Commits()
    const serving = primary.gate.serve(commits.confirm)
    const entry = where === 'the primary' ? primary : await startGate(options)
    if (entry !== primary) entry.gate.forwardTo(primary.address)
    return { ...entry, url: `http://127.0.0.1:${entry.port}`, appPort, commits, serving }
  }

  test('releases each chunk, and the end, only by a commit that began after it', async () => {
    const { port, commits } = await start(tcpEcho(), { protocol: 'tcp' })
    commits.isManual = true
    const client = new RawClient(port, 'first')
    await until(() => commits.pending.length === 1)
    client.socket.end('second')
    await until(() => commits.pending.length === 3)
    expect(client.text).toBe('')
    commits.pending[0]?.resolve()
    await until(() => client.text !== '')
    expect(client.text).toBe('first')
    commits.pending[1]?.resolve()
    await until(() => client.text === 'firstsecond')
    commits.pending[2]?.reject(new Error('deposed'))
    expect(await client.ended).toBe('reset')
  })

  test.each([[[]], [WEBSOCKET]])('drops a held answer when serving ends: %j', async (headers) => {
    const { port, commits, serving } = await start(onRequest((socket) => socket.write(OK)))
    commits.isManual = true
    const answer = exchange(port, 'GET /', headers)
    await until(() => commits.pending.length > 0)
    serving.close()
    commits.resume()
    expect(await answer).toMatch(/^HTTP\/1.1 502.*may or may not/s)
  })

  test('does not let a cut answer without a length look complete', async () => {
    const program = onRequest((socket) => socket.write('HTTP/1.0 200 OK\r\n\r\npart'))
    const { url, serving } = await start(program)
    const response = await fetch(url)
    serving.close()
    await expect(response.text()).rejects.toThrow('terminated')
  })

  test.each(['end', 'resetAndDestroy'] as const)('delivers an answer before %s', async (close) => {
    const { port, commits } = await start(
      onRequest((socket) => socket.write(OK, () => socket[close]())),
    )
    commits.isManual = true
    const first = exchange(port)
    await until(() => commits.pending.length === 2)
    commits.isManual = false
    commits.pending[0]?.resolve()
    expect(await first).toMatch(/200 OK.*ok$/s)
    // The end of the first socket is still held.
    expect(await exchange(port)).toMatch(/200 OK.*ok$/s)
  })

  test('delivers the refusal of an upload that the program does not read', async () => {
    const refusal = 'HTTP/1.1 413 Large\r\nContent-Length: 0\r\n\r\n'
    const { url } = await start(
      onRequest((socket) => socket.write(refusal, () => socket.destroy())),
    )
    expect((await fetch(url, { method: 'POST', body: Buffer.alloc(4e6) })).status).toBe(413)
  })

  test.each(['', 'nonsense', 'HTTP/1.1 042 Odd\r\n\r\n'])(
    'sends a request once if the answer is %j',
    async (answer) => {
      const act = vi.fn<(socket: Socket) => void>((socket) => socket.end(answer))
      const { port, warnings } = await start(onRequest(act))
      expect(await exchange(port, 'GET /page?secret')).toMatch(/^HTTP\/1.1 502/)
      expect(warnings).toContainEqual(
        expect.stringMatching(/^GET \/page failed with status 502: the program/),
      )
      expect(act).toHaveBeenCalledOnce()
    },
  )

  test('uses a socket to the program again only shortly after its last answer', async () => {
    const { url } = await start(
      createServer(({ socket }, response) => response.end(`${socket.remotePort}`)),
    )
    const now = vi.spyOn(systemClock, 'nowMs').mockReturnValue(0)
    const timers = vi.spyOn(systemClock, 'setTimer').mockReturnValue({ cancel() {} })
    const sourcePort = async (): Promise<string> => (await fetch(url)).text()
    const ports = [await sourcePort(), await sourcePort()]
    now.mockReturnValue(1000)
    ports.push(await sourcePort())
    now.mockRestore()
    timers.mockRestore()
    expect(ports[1]).toBe(ports[0])
    expect(ports[2]).not.toBe(ports[0])
  })

  test('passes bodies that are larger than its buffers', async () => {
    const { url } = await start(httpEcho())
    const body = randomBytes(5e6)
    const response = await fetch(url, { method: 'POST', body })
    expect(body.equals(Buffer.from(await response.arrayBuffer()))).toBe(true)
  })

  test('sends the header of an event stream at once, and ends the stream with its client', async () => {
    let isClosed = false
    const { url } = await start(
      createServer((_, response) => {
        response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
        response.on('close', () => (isClosed = true))
      }),
    )
    const response = await fetch(url)
    expect(isClosed).toBe(false)
    await response.body?.cancel()
    await until(() => isClosed)
  })

  test('holds the messages of a WebSocket, which a drain does not wait for', async () => {
    const server = createServer()
    new WebSocketServer({ server }).on('connection', (peer) =>
      peer.on('message', (data) => peer.send(data)),
    )
    const { url, commits, serving } = await start(server)
    const client = new WebSocket(url)
    const received: unknown[] = []
    await once(
      client.on('message', (data) => received.push(data)),
      'open',
    )
    client.send('committed')
    await once(client, 'message')
    commits.isManual = true
    client.send('held')
    await until(() => commits.pending.length > 0)
    await serving.drain(Infinity)
    serving.close()
    await once(client, 'close')
    expect(received.map(String)).toEqual(['committed'])
  })

  test('lets a TCP server speak first, and listen after it has closed its half', async () => {
    let heard = ''
    const program = createTcpServer({ allowHalfOpen: true }, (socket) => {
      socket
        .end('hello')
        .on('data', (chunk: Buffer) => (heard += chunk.toString()))
        .on('end', () => (heard += '.'))
    })
    const { port, warnings } = await start(program, { protocol: 'tcp' })
    const client = new RawClient(port)
    expect([await client.ended, client.text]).toEqual(['closed', 'hello'])
    client.socket.end('bye')
    await until(() => heard === 'bye.')
    expect(warnings[0]).toContain('--tcp')
  })

  test('lets a request wait while the program does not listen, unless its client leaves', async () => {
    const paths: unknown[] = []
    const program = createServer((request, response) => response.end(`${paths.push(request.url)}`))
    const { port, appPort } = await start(program)
    program.close()
    const head = 'HTTP/1.1\r\nHost: a\r\nConnection: close\r\nExpect: 100-continue\r\n\r\n'
    const leaving = new RawClient(port, `POST /leaves ${head}`)
    const staying = new RawClient(port, `POST /stays ${head}`)
    await until(() => [leaving, staying].every(({ text }) => text.includes('100 Continue')))
    leaving.socket.end()
    await leaving.ended
    await listen(program, appPort)
    await staying.ended
    expect(staying.text).toContain('200 OK')
    expect(paths).toEqual(['/stays'])
  })
})

describe('HTTP', () => {
  async function start(program: Server, trustProxy = false): Promise<number> {
    const { gate, port } = await startGate({ appPort: await listen(program), trustProxy })
    gate.serve(async () => {})
    return port
  }

  async function headersSeen(sent: string[], trustProxy: boolean): Promise<IncomingHttpHeaders> {
    let seen: IncomingHttpHeaders = {}
    const program = createServer((request, response) => {
      const { connection: _, upgrade: __, ...others } = request.headers
      seen = others
      response.end()
    })
    await exchange(await start(program, trustProxy), 'GET /', sent)
    return seen
  }

  const FORGED = [
    'Forwarded: for=evil',
    'X-Forwarded-For: evil',
    'X_Forwarded_For: evil',
    'X-Forwarded-User: evil',
    'X-Real-IP: evil',
    'X-Real_IP: evil',
    'Client-IP: evil',
    'True-Client-IP: evil',
    'Remote-User: evil',
    'Connection: X-Forwarded-For, X-Real-IP, Host',
  ]

  test.each([[[]], [WEBSOCKET]])('forged headers are replaced: %j', async (others) => {
    expect(await headersSeen([...FORGED, ...others], false)).toEqual({
      host: 'shop.example',
      forwarded: 'for=127.0.0.1',
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-host': 'shop.example',
      'x-forwarded-proto': 'http',
      'x-real-ip': '127.0.0.1',
    })
  })

  test('the headers of a trusted proxy are kept', async () => {
    expect(await headersSeen(FORGED, true)).toEqual({
      host: 'shop.example',
      forwarded: 'for=evil, for=127.0.0.1',
      'x-forwarded-for': 'evil, 127.0.0.1',
      'x-forwarded-user': 'evil',
      'x-real-ip': 'evil',
      'client-ip': 'evil',
      'true-client-ip': 'evil',
      'remote-user': 'evil',
    })
  })

  test('requests do not come from 127.0.0.1', { tags: ['linux'] }, async () => {
    const port = await start(
      createServer(({ socket }, response) => response.end(socket.remoteAddress)),
    )
    expect(await exchange(port)).toMatch(/127\.0\.0\.2$/)
  })

  test('an upgrade to h2c is an ordinary request with its body', async () => {
    const headers = ['Connection: Upgrade, Content-Length', 'Upgrade: h2c', 'Content-Length: 4']
    expect(await exchange(await start(httpEcho()), 'POST /', headers, 'body')).toMatch(
      /200 OK.*body/s,
    )
  })

  test('pipelined requests are answered in order, with their targets unchanged', async () => {
    const port = await start(createServer(({ url }, response) => response.end(`<${url}>`)))
    const rest = 'HTTP/1.1\r\nHost: a\r\n\r\n'
    const client = new RawClient(
      port,
      `GET //a/../b ${rest}OPTIONS * ${rest}GET /c HTTP/1.0\r\n\r\n`,
    )
    await client.ended
    expect(client.text.match(/<.*?>/g)).toEqual(['<//a/../b>', '<*>', '</c>'])
  })

  test.each(['Content-Length: 2\r\n', ''])(
    'the headers of an answer keep their bytes: %j',
    async (length) => {
      const headers = `Content-Disposition: attachment; filename="日ü"\r\nSet-Cookie: a\r\nSet-Cookie: ${'b'.repeat(20_000)}\r\n`
      const port = await start(
        onRequest((socket) => socket.end(`HTTP/1.1 200 OK\r\n${length}${headers}\r\nok`)),
      )
      expect((await exchange(port)).includes(headers)).toBe(true)
    },
  )
})

test(
  'an answer stays readable after a batch of writes has failed',
  { tags: ['linux'] },
  async () => {
    const program = createTcpServer((peer) => peer.write(OK, () => peer.destroy()))
    const socket = new ProgramSocket().pause()
    onTestFinished(() => void socket.destroy())
    await once(socket.connect(await listen(program), '127.0.0.1'), 'connect')
    while (!socket.hasWriteFailed && !socket.destroyed) {
      socket.cork()
      socket.write('first')
      const written = new Promise((resolve) => socket.write('second', resolve))
      socket.uncork()
      await written
      await setImmediate()
    }
    expect(socket.destroyed).toBe(false)
    expect(String(await once(socket.resume(), 'data'))).toBe(OK)
  },
)

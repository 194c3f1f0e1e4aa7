import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { type AddressInfo, type Socket, Server as TcpServer } from 'node:net'
import { CLOSE } from '@quorumlite/client/internal'
import { onAbort, systemClock } from '@quorumlite/runtime'
import { checkOptions, OptionError, QuorumliteError, rule } from '@quorumlite/wire'
import { Certificate } from './server/tls-certificate.ts'
import { type Answer, Connection } from './server/connection.ts'
import { createDrainedGateway, type DrainedGateway } from './gateway.ts'
import {
  GATEWAY_RULES,
  type GatewayOptions,
  limitsOf,
  LISTEN_ADDRESS,
  LISTEN_RULES,
  type ListenOptions,
} from './options.ts'
import { NewConnections } from './server/new-connections.ts'
import { HEAD_BYTES_MAX, PacedSocket } from './server/paced-socket.ts'

export interface ServeGatewayOptions extends GatewayOptions, ListenOptions {}

/** A gateway running on its built-in HTTP server. */
export interface GatewayServer extends AsyncDisposable {
  /** The server's URL, including the actual port, such as `http://127.0.0.1:4180`. */
  readonly url: string
  /**
   * Stops listening, waits up to `drainMs` (default: 5000) for in-flight requests, and then rolls
   * back any open transactions. Calling this more than once has no effect.
   *
   * @example
   * const server = await serveGateway({ addresses, listen: '127.0.0.1:4180' })
   * process.once('SIGTERM', () => void server.close({ drainMs: 10_000 }))
   */
  close(options?: { readonly drainMs?: number }): Promise<void>
}

const HEADERS_TIMEOUT_MS = 10_000
/**
 * An idle connection stays open this long. Common load balancers close theirs after 60 s, and they
 * must be the first to close.
 */
const KEEP_ALIVE_MS = 65_000
/**
 * A connection is closed if no byte moves on it for this long, for example because its client does
 * not read.
 */
const SOCKET_IDLE_MS = 120_000
const DRAIN_MS = 5000
/** The number of headers is limited, because each takes far more memory than it has bytes. */
const HEADERS_MAX = 128
/** The memory of an idle connection. */
const CONNECTION_BYTES = 12 * 1024
const TLS_CONNECTION_BYTES = 32 * 1024
/** The kernel queues this many new connections while the thread is busy. Node's default is 511. */
const BACKLOG = 4096

/**
 * Starts a gateway with a built-in HTTP or HTTPS server.
 *
 * @throws OptionError if an option is invalid, the certificate is unusable, or the server would use
 * plain HTTP on a non-loopback address without `insecure`
 * @throws QuorumliteError LISTEN_FAILED
 * @example
 * const server = await serveGateway({ addresses: ['db-1:4100'], listen: '127.0.0.1:4180' })
 * console.log(server.url)
 */
export async function serveGateway(options: ServeGatewayOptions): Promise<GatewayServer> {
  checkOptions(options, rule.object<ServeGatewayOptions>({ ...GATEWAY_RULES, ...LISTEN_RULES }))
  const { listen, tls, insecure = false, ...gatewayOptions } = options
  const [, ip6, name, port] = LISTEN_ADDRESS.exec(listen)!
  const failed = (cause: Error): never => {
    const message = `could not listen for HTTP on ${listen}: ${cause.message}`
    throw new QuorumliteError('LISTEN_FAILED', message, { cause })
  }
  const host = ip6 ?? (name ? (await lookup(name).catch(failed)).address : undefined)
  if (!tls && !insecure && !/^(127\.|::1$|::ffff:127\.)/.test(host ?? '')) {
    const problem = `is set to ${listen} without TLS, which would send tokens over the network in plain text: configure tls (--tls-cert), listen on 127.0.0.1, or set insecure (--insecure) if a proxy terminates TLS`
    throw new OptionError('listen', problem)
  }
  const certificate = tls && (await Certificate.load(tls, options.logger))
  const draining = new AbortController()
  const gateway = createDrainedGateway(gatewayOptions, draining)
  const server = createHttpServer(gateway, certificate, options, draining.signal)
  const stop = async (drainMs: number): Promise<void> => {
    certificate?.close()
    draining.abort()
    await drain(server, drainMs)
    server.closeAllConnections()
    await gateway.close()
  }
  try {
    await once(server.listen({ host, port: Number(port), backlog: BACKLOG }), 'listening')
  } catch (cause) {
    await stop(0)
    failed(cause as Error)
  }
  server.on('error', (err) => options.logger?.error({ err }, 'could not accept an HTTP connection'))
  const shown = ip6 ? `[${ip6}]` : name || 'localhost'
  let closing: Promise<void> | undefined
  const close: GatewayServer['close'] = async (given) => {
    const { drainMs = DRAIN_MS } = CLOSE.pick('close()', given)
    await (closing ??= stop(drainMs))
  }
  return {
    url: `${tls ? 'https' : 'http'}://${shown}:${(server.address() as AddressInfo).port}`,
    close,
    [Symbol.asyncDispose]: () => close(),
  }
}

function createHttpServer(
  gateway: DrainedGateway,
  certificate: Certificate | undefined,
  options: GatewayOptions,
  draining: AbortSignal,
): Server {
  const { trustProxy = false } = options
  const limits = limitsOf(options)
  const headersTimeout = Math.min(HEADERS_TIMEOUT_MS, limits.bodyTimeoutMs)
  const settings = {
    headersTimeout,
    maxHeaderSize: HEAD_BYTES_MAX,
    // Node's timeout is off, because `BodyReader` has time limits that let a large file take long.
    requestTimeout: 0,
    keepAliveTimeout: KEEP_ALIVE_MS,
    // Node would answer a request without `Host` by itself, outside the budget.
    requireHostHeader: false,
    connectionsCheckingInterval: Math.ceil(headersTimeout / 4),
  }
  const listener: DrainedGateway['listener'] = (request, response) => {
    const socket: unknown = request.socket
    if (!(socket instanceof PacedSocket)) return gateway.listener(request, response)
    socket.onHeaders(Number(request.headers['content-length']))
    // Node has dropped further headers, among which may be the X-Forwarded-For of a proxy.
    if (request.rawHeaders.length <= 2 * HEADERS_MAX) gateway.listener(request, response)
    else socket.connection.accept(request, response, refuseHeaders)
  }
  let server: Server
  if (certificate) {
    const tls = { ...settings, ...certificate.current, handshakeTimeout: headersTimeout }
    const secure = (server = createSecureServer(tls, listener))
    certificate.watch((next) => secure.setSecureContext(next))
  } else server = createServer(settings, listener)
  server.maxHeadersCount = HEADERS_MAX + 1
  // Node would also answer `Expect` by itself. An unknown expectation may be ignored (RFC 9110,
  // section 10.1.1).
  server.on('checkExpectation', listener)
  // Bun's server reads its sockets by itself, so the gateway treats it like a server of the user.
  if (server instanceof TcpServer)
    paceConnections(server, gateway, certificate !== undefined, trustProxy, draining)
  return server.setTimeout(Math.max(SOCKET_IDLE_MS, 2 * limits.timeoutMs))
}

const refuseHeaders: Answer = async (_, response) =>
  response
    .writeHead(431, { connection: 'close' })
    .end(`the request has more than ${HEADERS_MAX} headers\n`)

/**
 * Charges each connection to the budget from its beginning, and gives Node's parser a `PacedSocket`
 * for it when its first bytes arrive. A connection that sends nothing then costs half as much, so a
 * flood of them leaves the kernel's backlog sooner.
 */
function paceConnections(
  server: Server,
  { budget }: DrainedGateway,
  isSecure: boolean,
  trustsProxy: boolean,
  draining: AbortSignal,
): void {
  const event = isSecure ? 'secureConnection' : 'connection'
  const [parse] = server.listeners(event) as [(socket: PacedSocket) => void]
  server.off(event, parse)
  const arrivals = new NewConnections(budget.scheduler, systemClock)
  const silent = new Set<Connection>()
  onAbort(draining, () => silent.forEach((each) => each.abort()))
  const parseOnInput = (socket: Socket, connection: Connection): void => {
    const abort = (): void => connection.abort()
    socket.setTimeout(server.headersTimeout)
    socket.on('timeout', abort).on('end', abort).on('error', abort)
    socket.once('data', (input: Buffer) => {
      silent.delete(connection)
      arrivals.admit(socket, connection, input, () => {
        socket.off('timeout', abort).off('end', abort)
        parse.call(server, new PacedSocket(socket, connection, budget.scheduler, input))
      })
    })
  }
  // Node has no public way to get from a TLS socket to its TCP socket, so the two are matched by
  // their addresses and port.
  const inHandshake = new Map<string, Connection>()
  const endsOf = (socket: Socket): string =>
    `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress}`
  server.prependListener('connection', (socket: Socket) => {
    const connection = new Connection(budget, socket, trustsProxy)
    connection.holding.count(isSecure ? TLS_CONNECTION_BYTES : CONNECTION_BYTES)
    budget.addConnection(connection.holding)
    arrivals.onAccepted()
    silent.add(connection)
    socket.on('close', () => silent.delete(connection))
    if (!isSecure) return parseOnInput(socket, connection)
    const ends = endsOf(socket)
    inHandshake.set(ends, connection)
    socket.once('close', () => inHandshake.get(ends) === connection && inHandshake.delete(ends))
  })
  server.on('secureConnection', (socket: Socket) => {
    const connection = inHandshake.get(endsOf(socket))
    if (!connection || connection.signal.aborted) socket.destroy()
    else parseOnInput(socket, connection)
  })
}

/** Stops listening. Resolves when no request is in progress any more, or after `drainMs`. */
function drain(server: Server, drainMs: number): Promise<void> {
  return new Promise((resolve) => {
    // Node closes only the connections that are idle at the moment of the call, so it is repeated.
    const closer = setInterval(() => server.closeIdleConnections(), 20)
    const end = (): void => {
      clearInterval(closer)
      timer.cancel()
      resolve()
    }
    const timer = systemClock.setTimer(drainMs, end)
    server.close(end)
  })
}

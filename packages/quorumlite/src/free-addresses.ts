import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'

/**
 * The range lies below the ports that systems give to outgoing connections, one of which could take
 * a port before its node listens.
 */
const PORT_MIN = 10_000
const PORT_MAX = 32_000

/**
 * Returns different loopback addresses, as `host:port`, on which no process listens now. They can
 * be the `peers` of a cluster on one machine.
 *
 * @throws the error of the operating system if it cannot listen on 127.0.0.1
 * @example
 * const peers = await freeAddresses(3)
 */
export async function freeAddresses(count: number): Promise<string[]> {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = randomInt(PORT_MIN, PORT_MAX)
    const server = createServer().listen(port, '127.0.0.1')
    try {
      await once(server, 'listening')
      await once(server.close(), 'close')
      ports.add(port)
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw cause
    }
  }
  return [...ports].map((port) => `127.0.0.1:${port}`)
}

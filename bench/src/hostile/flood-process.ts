// Opens connections that fail before the handshake, and others with wrong tokens, each at a fixed rate.

import { connect } from 'node:net'
import { constants, setPriority } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import {
  CLIENT_PROTOCOL,
  generateToken,
  initiateHandshake,
  loadToken,
  openLibp2pTransport,
  toHostPort,
} from '@quorumlite/transport'
import type { QuorumliteError } from '@quorumlite/wire'
import { serveFork } from '../load/load.ts'

export interface FloodSettings {
  readonly address: string
  readonly seconds: number
  readonly connectionsPerSecond: number
  readonly tokensPerSecond: number
}

/** The attempts that have reached the node. */
export type FloodReport = Pick<FloodSettings, 'connectionsPerSecond' | 'tokensPerSecond'>

/** What a port scanner, an HTTP client, a TLS client and a foreign libp2p peer send. */
const GREETINGS = [
  '',
  'GET / HTTP/1.1\r\nHost: db\r\n\r\n',
  '\x16\x03\x01\x02\x00\x01'.padEnd(517, '\0'),
  '\x13/multistream/1.0.0\n\x0b/tls/1.0.0\n',
]

await serveFork<FloodSettings>(async (settings): Promise<FloodReport> => {
  const { address, seconds } = settings
  // Loads libp2p.
  await tryWrongToken(address)
  // A real attacker has processors of its own. The report shows whether the rates were reached all the same.
  setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
  const [connectionsPerSecond, tokensPerSecond] = await Promise.all([
    atRate(settings.connectionsPerSecond, seconds, (n) =>
      greet(address, GREETINGS[n % GREETINGS.length]!),
    ),
    atRate(settings.tokensPerSecond, seconds, () => tryWrongToken(address)),
  ])
  return { connectionsPerSecond, tokensPerSecond }
})

/** Does not wait for earlier attempts. Returns the rate of those that resolved with true. */
async function atRate(
  perSecond: number,
  seconds: number,
  attempt: (n: number) => Promise<boolean>,
): Promise<number> {
  const attempts: Promise<boolean>[] = []
  const startMs = performance.now()
  for (let n = 0; n < perSecond * seconds; n++) {
    const aheadMs = startMs + (n * 1000) / perSecond - performance.now()
    if (aheadMs > 0) await pause(aheadMs)
    attempts.push(attempt(n))
  }
  const tookSeconds = Math.max(seconds, (performance.now() - startMs) / 1000)
  return (await Promise.all(attempts)).filter(Boolean).length / tookSeconds
}

function greet(address: string, greeting: string): Promise<boolean> {
  const { host, port } = toHostPort(address)!
  return new Promise((resolve) => {
    const socket = connect(port, host, () => {
      socket.end(greeting)
      resolve(true)
    })
    socket.resume().on('error', () => resolve(false))
  })
}

/** Each attempt has its own key and connection, and so costs the node a Noise handshake. */
async function tryWrongToken(address: string): Promise<boolean> {
  await using transport = await openLibp2pTransport()
  try {
    await initiateHandshake(await transport.open(address, CLIENT_PROTOCOL), {
      localPeer: transport.peerId,
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential: { role: 'client', token: await loadToken(generateToken()) },
      clock: systemClock,
      random: systemRandom,
    })
  } catch (error) {
    return (error as QuorumliteError).code === 'AUTHENTICATION_FAILED'
  }
  throw new Error('a wrong token was accepted')
}

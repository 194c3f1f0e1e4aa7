// Attacks on the ports of all nodes, below the level of requests: sockets, Noise, yamux and the
// choice of protocols. They need no credential, or a token without a role.

import { randomBytes } from 'node:crypto'
import { connect } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import {
  type Channel,
  CLIENT_PROTOCOL,
  createRelayedChannel,
  generateToken,
  initiateHandshake,
  JOIN_PROTOCOL,
  loadToken,
  openLibp2pTransport,
  RELAY_PROTOCOL,
  requestRelay,
  toHostPort,
  toMultiaddr,
  type Transport,
  withPeer,
} from '@quorumlite/transport'
import { encodeClientRequest, FRAME_BYTES_MAX, FRAME_HEADER_BYTES } from '@quorumlite/wire'
import { type Attack, concurrently, type Target } from './attack.ts'
import { DATA, frame, negotiation, PING, RawPeer, RESET, SYN, WINDOW_UPDATE } from './raw-peer.ts'

/** Sends one burst on an encrypted connection. */
export type Flood = (peer: RawPeer) => void

const repeated = (count: number, bytes: (i: number) => Uint8Array): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, i) => bytes(i)))

/** Opens streams with this content, and resets those of the burst before, so that there is room. */
function openStreams(count: number, content: Uint8Array): Flood {
  return (peer) => {
    const open = (): Buffer => {
      const id = peer.newStreamId()
      const earlier = frame(WINDOW_UPDATE, RESET, id > 2 * count + 4 ? id - 2 * count - 2 : id + 1)
      return Buffer.concat([earlier, frame(DATA, SYN, id, content)])
    }
    peer.send(repeated(count, open))
  }
}

export const FLOODS: Readonly<Record<string, Flood>> = {
  'opens and resets streams': (peer) =>
    peer.send(repeated(20_000, () => frame(WINDOW_UPDATE, SYN | RESET, peer.newStreamId()))),
  'begins handshakes': openStreams(900, negotiation(CLIENT_PROTOCOL)),
  'proposes unknown protocols': openStreams(
    200,
    negotiation(...Array.from({ length: 500 }, (_, i) => (i % 2 ? 'ls' : '/x'))),
  ),
  'sends empty frames': (peer) =>
    peer.send(repeated(50_000, (i) => frame(i % 2 ? DATA : WINDOW_UPDATE, 0, 1))),
  'sends tiny messages': (peer) => {
    for (const byte of repeated(400, () => frame(PING, SYN, 0))) peer.send(Uint8Array.of(byte))
  },
}

/** The first message of Noise is only a public key. The node answers it with two key exchanges and a signature. */
const NOISE_OPENING = Buffer.concat([negotiation('/noise'), Buffer.of(0, 32), randomBytes(32)])
/** Asks for the list of protocols, again and again, before any encryption. */
export const ENDLESS_NEGOTIATION: Buffer = negotiation(...Array<string>(15_000).fill('ls'))
/** More than the answers to a negotiation of Noise. */
const NOISE_ANSWER_BYTES_MIN = 100

const QUARTER_MIB = frame(DATA, 0, 1, Buffer.alloc(256 * 1024))

const CONNECTIONS_PER_NODE = 4
const SOCKETS_PER_NODE = 200
const STREAMS_PER_NODE = 100

const ATTACKS: readonly Attack[] = [
  ...Object.entries(FLOODS).flatMap(([name, flood]): Attack[] => [
    { name: `unauthenticated peer ${name}`, run: (target) => floodNodes(target, flood) },
    {
      name: `token ${name}`,
      run: async (target) => floodNodes(target, flood, await tokenWithoutRole(target)),
    },
  ]),
  { name: 'token pings and never reads', run: pingWithoutReading },
  { name: 'token leaves frames incomplete', run: leaveFramesIncomplete },
  { name: 'token pipelines on many streams', run: pipelineRequests },
  { name: 'token fails logins', run: failLogins },
  { name: 'token opens relayed streams', run: openRelayedStreams },
  {
    name: 'unauthenticated peer negotiates without end',
    run: (target) => reconnect(target, ENDLESS_NEGOTIATION, 1),
  },
  { name: 'unauthenticated peer reconnects', run: (target) => reconnect(target, NOISE_OPENING, 1) },
  {
    name: 'unauthenticated peers reconnect from 5,000 addresses',
    run: (target) => reconnect(target, NOISE_OPENING, 5000),
  },
]

/** In the mixed run, these would keep the other attacks from connecting: all come from one address. */
export const PORT_ATTACKS: readonly Attack[] = ATTACKS.map((attack) => ({
  ...attack,
  isAloneOnly: true,
}))

/** Repeats `work` against each node until the time is over. Whatever the node does to it, the attacker goes on. */
async function repeatAtNodes(
  target: Target,
  callers: number,
  work: (address: string, caller: number) => Promise<unknown>,
): Promise<void> {
  await concurrently(target.addresses.length * callers, (i) => {
    const address = toMultiaddr(target.addresses[i % target.addresses.length]!)
    return target.repeat(1, () => work(address, i).catch(() => pause(10)))
  })
}

async function tokenWithoutRole(target: Target): Promise<string> {
  await using client = await target.connect()
  const { access } = clusterOf(client)
  const principal = `nobody-${randomBytes(4).toString('hex')}`
  await access.grant(principal, 'read', 'main')
  const { token } = await access.createToken(principal)
  await access.revokeGrant(principal, 'main')
  return token
}

/** Connects again whenever the node has closed the connection. */
function floodNodes(target: Target, flood: Flood, token?: string): Promise<void> {
  const peers: (RawPeer | undefined)[] = []
  return repeatAtNodes(target, CONNECTIONS_PER_NODE, async (address, caller) => {
    let peer = peers[caller]
    if (!peer?.isOpen) {
      await peer?.[Symbol.asyncDispose]()
      peer = peers[caller] = await RawPeer.dial(address)
      if (token) await peer.logIn({ role: 'client', token: await loadToken(token) })
    }
    flood(peer)
    await peer.roundTrip()
  })
}

async function pingWithoutReading(target: Target): Promise<void> {
  const token = await loadToken(await tokenWithoutRole(target))
  const pings = repeated(50_000, () => frame(PING, SYN, 0))
  await repeatAtNodes(target, CONNECTIONS_PER_NODE, async (address) => {
    await using peer = await RawPeer.dial(address)
    await peer.logIn({ role: 'client', token })
    peer.stopReading()
    for (let i = 0; i < 40 && peer.isOpen; i++) await pause(50, peer.send(pings))
  })
}

/** Sends most of the largest frame on each of many streams. */
async function leaveFramesIncomplete(target: Target): Promise<void> {
  const token = await loadToken(await tokenWithoutRole(target))
  await repeatAtNodes(target, STREAMS_PER_NODE / 2, async (address) => {
    await using peer = await RawPeer.dial(address)
    await peer.logIn({ role: 'client', token })
    await sendIncompleteFrame(peer)
    await pause(3000)
  })
}

/** Sends 15 MiB of a frame of 16 MiB on the first stream of the peer, within the window of that stream. */
export async function sendIncompleteFrame(peer: RawPeer): Promise<void> {
  const header = Buffer.alloc(FRAME_HEADER_BYTES)
  header.writeUInt32LE(FRAME_BYTES_MAX)
  peer.send(frame(DATA, 0, 1, header))
  for (let i = 0; i < 60; i++) {
    peer.send(QUARTER_MIB)
    await peer.roundTrip()
  }
}

/** Fills the windows of many streams with the smallest requests, and reads no response. */
async function pipelineRequests(target: Target): Promise<void> {
  const token = await tokenWithoutRole(target)
  const transport = await openLibp2pTransport()
  const addresses = await logInAtNodes(target, transport, token)
  const body = { kind: 'listDatabases', value: {} } as const
  const requests = Array.from({ length: 50_000 }, (_, i) =>
    encodeClientRequest({ id: i + 1, timeoutMs: 1000, body }),
  )
  await repeatAtNodes(target, STREAMS_PER_NODE, async (_, caller) => {
    const channel = await transport.open(addresses[caller % addresses.length]!, CLIENT_PROTOCOL)
    await logIn(transport, channel, token)
    for (const request of requests) channel.send(request)
    await Promise.race([channel.closed, pause(5000)])
  })
}

/** Sends wrong tokens and join tokens on a connection that a valid token keeps open. */
async function failLogins(target: Target): Promise<void> {
  const token = await tokenWithoutRole(target)
  const transport = await openLibp2pTransport()
  const addresses = await logInAtNodes(target, transport, token)
  await repeatAtNodes(target, STREAMS_PER_NODE, async (_, caller) => {
    const protocol = caller % 2 ? CLIENT_PROTOCOL : JOIN_PROTOCOL
    const channel = await transport.open(addresses[caller % addresses.length]!, protocol)
    await logIn(transport, channel, generateToken()).catch((error: Error) => channel.abort(error))
  })
}

/** Has each node open streams to the others, sends many tiny frames through them, and resets them. */
async function openRelayedStreams(target: Target): Promise<void> {
  const token = await tokenWithoutRole(target)
  await using client = await target.connect()
  const members = (await clusterOf(client).status()).nodes.map(({ member }) => member)
  const transport = await openLibp2pTransport()
  const addresses = await logInAtNodes(target, transport, token)
  await repeatAtNodes(target, STREAMS_PER_NODE, async (_, caller) => {
    const channel = await transport.open(addresses[caller % addresses.length]!, RELAY_PROTOCOL)
    const { nodeId, peerId } = members[Math.floor(caller / addresses.length) % members.length]!
    try {
      await logIn(transport, channel, token)
      await requestRelay(channel, { nodeId, clientPeer: '', clientAddress: '' }, systemClock)
      await logIn(transport, createRelayedChannel(channel, peerId), token)
      for (let i = 0; i < 10_000; i++) channel.send(Uint8Array.of(0))
      channel.flush()
    } finally {
      channel.abort(new Error('the attacker opens the next stream'))
    }
  })
}

/** Returns the addresses with their peer ids, for which the transport uses its open connections. */
function logInAtNodes(target: Target, transport: Transport, token: string): Promise<string[]> {
  return concurrently(target.addresses.length, async (i) => {
    const address = toMultiaddr(target.addresses[i]!)
    const channel = await transport.open(address, CLIENT_PROTOCOL, { anyPeer: true })
    await logIn(transport, channel, token)
    return withPeer(address, channel.remotePeer)
  })
}

async function logIn(transport: Transport, channel: Channel, token: string): Promise<void> {
  await initiateHandshake(channel, {
    localPeer: transport.peerId,
    side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
    credential: { role: 'client', token: await loadToken(token) },
    clock: systemClock,
    random: systemRandom,
  })
}

/** Sends `opening` on new sockets, which costs the attacker no cryptography. More than one address needs the loopback network of Linux. */
function reconnect(target: Target, opening: Buffer, addressCount: number): Promise<void> {
  let attempts = 0
  return repeatAtNodes(target, SOCKETS_PER_NODE, (address) => {
    const n = attempts++ % addressCount
    const from = addressCount > 1 ? { localAddress: `127.1.${n >> 7}.${1 + (n % 128)}` } : {}
    const socket = connect({ ...toHostPort(address)!, ...from })
    socket.write(opening)
    socket.on('data', () => {
      if (opening === NOISE_OPENING && socket.bytesRead >= NOISE_ANSWER_BYTES_MIN)
        socket.resetAndDestroy()
    })
    return new Promise((resolve) => socket.on('error', () => undefined).on('close', resolve))
  })
}

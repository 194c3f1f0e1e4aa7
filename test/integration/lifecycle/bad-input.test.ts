import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@quorumlite/client'
import { MAIN } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { type ExitStatus, Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import {
  CLIENT_PROTOCOL,
  RAFT_PROTOCOL,
  SNAPSHOT_PROTOCOL,
  initiateHandshake,
  generateSecret,
  loadSecret,
  openLibp2pTransport,
} from '@quorumlite/transport'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

// Wrong input for nodes and their directories. Each case has a typed error that says what to do,
// and does not affect other clients.

let cluster: ProcessCluster
let scratch: string

beforeAll(async () => {
  scratch = makeDirectory('bad')
  cluster = await ProcessCluster.start(1)
}, 120_000)

afterAll(async () => {
  await cluster[Symbol.asyncDispose]()
  removeDirectory(scratch)
})

interface Ended {
  readonly code: ExitStatus
  readonly out: string
  readonly err: string
}

async function quorumlite(...args: string[]): Promise<Ended> {
  const child = Subprocess.node([MAIN, ...args])
  return { code: await child.closed, out: child.stdout, err: child.stderr }
}

function join1(directory: string, secretFile = cluster.secretFile): Promise<Ended> {
  const [address] = cluster.addresses
  return quorumlite(
    'start',
    '--data',
    directory,
    '--peers',
    address!,
    '--listen',
    '127.0.0.1:0',
    '--secret',
    secretFile,
  )
}

async function expectHealthy(): Promise<void> {
  await using client = await cluster.connect()
  await client.execute('create table if not exists alive (n integer)')
  await client.execute('insert into alive values (1)')
  expect(cluster.nodes[0]!.running).toBe(true)
}

describe('a data directory', () => {
  test('in use refuses a second node', async () => {
    const { code, err } = await quorumlite('start', '--data', join(cluster.directory, 'node-0'))
    expect(code).toBe(1)
    expect(err).toContain('STORAGE_LOCKED')
    await expectHealthy()
  })

  test('that is empty needs the option peers or bootstrap', async () => {
    const { code, err } = await quorumlite('start', '--data', join(scratch, 'empty'))
    expect(code).toBe(1)
    expect(err).toContain('NOT_A_MEMBER')
    expect(err).toMatch(/peers.*bootstrap/s)
  })

  test('that is damaged does not start, and the error names the remedy', async () => {
    await expectHealthy()
    const copy = join(scratch, 'damaged')
    await cluster.nodes[0]!.stop()
    cpSync(join(cluster.directory, 'node-0'), copy, { recursive: true })
    await cluster.startNode(0)
    const storage = join(copy, 'storage')
    // A flipped bit in the middle of a file, which cannot be mistaken for an incomplete last write.
    for (const name of readdirSync(storage).filter((file) => /\.(log|ldb)$/.test(file))) {
      const bytes = readFileSync(join(storage, name))
      if (bytes.length < 200) continue
      bytes[Math.floor(bytes.length / 3)]! ^= 0x10
      writeFileSync(join(storage, name), bytes)
    }
    const { code, err } = await quorumlite('start', '--data', copy)
    expect(code).toBe(1)
    expect(err).toContain('STORAGE_DAMAGED')
    expect(err).toMatch(/rejoin|join/i)
    await expectHealthy()
  })

  test('with the key of another node does not start', async () => {
    const copy = join(scratch, 'other-key')
    await cluster.nodes[0]!.stop()
    cpSync(join(cluster.directory, 'node-0'), copy, { recursive: true })
    await cluster.startNode(0)
    rmSync(join(copy, 'node.key'))
    const { code, err } = await quorumlite('start', '--data', copy, '--secret', cluster.secretFile)
    expect(code).toBe(1)
    expect(err).toContain('WRONG_PEER')
  })
})

describe('a node that wants to join', () => {
  test('is refused with another secret', async () => {
    const other = join(scratch, 'other.secret')
    writeFileSync(other, generateSecret(), { mode: 0o600 })
    const { code, err } = await join1(join(scratch, 'foreign'), other)
    expect(code).toBe(1)
    expect(err).toContain('AUTHENTICATION_FAILED')
    await expectHealthy()
  })

  test('refuses a secret file that other users can read', { tags: ['posix'] }, async () => {
    const open = join(scratch, 'open.secret')
    writeFileSync(open, readFileSync(cluster.secretFile), { mode: 0o644 })
    const { code, err } = await join1(join(scratch, 'careless'), open)
    expect(code).toBe(2)
    expect(err).toContain('INVALID_ARGUMENT')
  })
})

describe('a stream', () => {
  test.each([CLIENT_PROTOCOL, RAFT_PROTOCOL, SNAPSHOT_PROTOCOL])(
    'of %s is closed after invalid data, and others are not affected',
    async (protocol) => {
      await using transport = await openLibp2pTransport()
      const channel = await transport.open(cluster.nodes[0]!.ready.addresses[0]!, protocol)
      channel.onFrame(() => undefined)
      channel.send(systemRandom.bytes(500))
      await channel.closed
      expect(cluster.nodes[0]!.running).toBe(true)
    },
  )

  test('is closed after invalid data, and other streams are not affected', async () => {
    await using transport = await openLibp2pTransport()
    const channel = await transport.open(cluster.nodes[0]!.ready.addresses[0]!, CLIENT_PROTOCOL)
    await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential: { role: 'member', key: await loadSecret({ file: cluster.secretFile }) },
      clock: systemClock,
      random: systemRandom,
    })
    channel.onFrame(() => undefined)
    channel.send(systemRandom.bytes(1_000_000))
    await channel.closed
    expect(cluster.nodes[0]!.running).toBe(true)
  })
})

describe('a client', () => {
  test('with another secret gets an error that says so', async () => {
    const connecting = connect({
      addresses: cluster.addresses,
      secret: generateSecret(),
      timeoutMs: 5_000,
    })
    await expect(connecting).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
  })

  test('whose address has another peer id gets an error that says so', async () => {
    const address = cluster.addresses[0]!.replace(
      /p2p\/.*/,
      'p2p/12D3KooWJRp9m17JzpvAUT8Fth81SEWpEvM4iXW5dkyBuMcLS2A1',
    )
    const connecting = connect({
      addresses: [address],
      secret: { file: cluster.secretFile },
      timeoutMs: 5_000,
    })
    await expect(connecting).rejects.toThrow(/unexpected peer ID|WRONG_PEER/i)
  })

  test('that reaches no node gets an error with all addresses and causes', async () => {
    const connecting = connect({
      addresses: ['/ip4/127.0.0.1/tcp/1'],
      secret: { file: cluster.secretFile },
      timeoutMs: 3_000,
    })
    const error = await connecting.then(
      () => undefined,
      (cause: unknown) => cause,
    )
    expect(error).toBeInstanceOf(QuorumliteError)
    expect((error as Error).message).toContain('/ip4/127.0.0.1/tcp/1')
  })
})

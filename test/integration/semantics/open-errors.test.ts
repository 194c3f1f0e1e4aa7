// Mistakes in the options of a node are reported with their reason. The paths fail for root, too, which permissions would not.
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { type NodeOptions, openNode } from '@quorumlite/node'
import { afterAll, expect, test } from 'vitest'

const root = makeDirectory('open')
const file = join(root, 'file')
writeFileSync(file, '')
mkdirSync(join(root, 'keyless', 'node.key'), { recursive: true, mode: 0o700 })
const server = createServer().listen(0, '127.0.0.1')
await once(server, 'listening')
const taken = `127.0.0.1:${(server.address() as AddressInfo).port}`

afterAll(() => {
  server.close()
  removeDirectory(root)
})

test.each<[string, Partial<NodeOptions>, string, string]>([
  [
    'a directory that cannot be created',
    { dataDir: join(file, 'data') },
    'INVALID_ARGUMENT',
    'ENOTDIR',
  ],
  ['an unreadable key', { dataDir: join(root, 'keyless') }, 'INVALID_ARGUMENT', 'node.key'],
  [
    'an unreadable secret',
    { secret: { file: root } },
    'INVALID_ARGUMENT',
    `cannot read ${root}: EISDIR`,
  ],
  [
    'a secret that cannot be created',
    { secret: { file: join(file, 's') } },
    'INVALID_ARGUMENT',
    'ENOTDIR',
  ],
  [
    'a malformed `advertise`',
    { advertise: ['/ip4/999.0.0.1/tcp/1'] },
    'INVALID_ARGUMENT',
    '999.0.0.1',
  ],
  [
    'an `advertise` without TCP',
    { advertise: ['/ip4/127.0.0.1/udp/1'] },
    'INVALID_ARGUMENT',
    'TCP',
  ],
  ['a taken port', { listen: [taken] }, 'LISTEN_FAILED', 'address already in use'],
  ['a taken port for health checks', { health: taken }, 'LISTEN_FAILED', 'address already in use'],
])('%s', async (_, options, code, reason) => {
  const dataDir = makeDirectory('data', root)
  const opening = openNode({ dataDir, bootstrap: true, threads: 'inline', ...options })
  await expect(opening).rejects.toMatchObject({ code, message: expect.stringContaining(reason) })
})

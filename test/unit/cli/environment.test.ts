import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'

afterEach(() => void vi.unstubAllEnvs())

/** Each command fails with this message once its environment has been accepted. */
const ACCEPTED = {
  start: '--data DIR is required',
  'run -- true': '--dir DIR is required',
  status: 'no cluster specified',
  'databases list': 'no cluster specified',
}

async function errorWith(variables: Record<string, string>, line: string): Promise<string> {
  vi.unstubAllEnvs()
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
  const { code, err } = await quorumlite(...line.split(' '))
  expect(code).toBe(2)
  return err
}

function serviceLinks(service: string): Record<string, string> {
  const name = service.toUpperCase().replaceAll('-', '_')
  return {
    [`${name}_SERVICE_HOST`]: '10.0.0.7',
    [`${name}_SERVICE_PORT`]: '4100',
    [`${name}_SERVICE_PORT_NODE_2`]: '4100',
    [`${name}_PORT`]: 'tcp://10.0.0.7:4100',
    [`${name}_PORT_4100_TCP`]: 'tcp://10.0.0.7:4100',
    [`${name}_PORT_4100_TCP_PROTO`]: 'tcp',
    [`${name}_PORT_4100_TCP_PORT`]: '4100',
    [`${name}_PORT_53_UDP_ADDR`]: 'fd00::7',
  }
}

test.each([
  ['QUORUMLITE_ARCHIVE_URL', 'QUORUMLITE_ARCHIVE'],
  ['QUORUMLITE_ARCHIVE_KEYS_FILE', 'QUORUMLITE_ARCHIVE_KEYS'],
  ['QUORUMLITE_DATA_DIR', 'QUORUMLITE_DATA'],
  ['QUORUMLITE_SECRET', 'QUORUMLITE_SECRET_FILE'],
  ['QUORUMLITE_METRICS', 'QUORUMLITE_NO_METRICS'],
  ['QUORUMLITE_TOKN', 'QUORUMLITE_TOKEN'],
  ['QUORUMLITE_ARCHIVE ', 'QUORUMLITE_ARCHIVE'],
  ['\uFEFFQUORUMLITE_ARCHIVE', 'QUORUMLITE_ARCHIVE'],
  ...(process.platform === 'win32' ? [] : [['quorumlite_archive', 'QUORUMLITE_ARCHIVE']]),
])('%j is rejected without showing its value', async (name, nearest) => {
  for (const line of Object.keys(ACCEPTED)) {
    const error = await errorWith({ [name]: 'hidden' }, line)
    expect(error).toContain(name.trim())
    expect(error).toContain(`(the closest match is ${nearest})`)
    expect(error).not.toContain('hidden')
  }
})

test.each([
  'quorumlite',
  'quorumlite-http',
  'quorumlite-app',
  'quorumlite-forward',
  'quorumlite-0',
])('the variables of a Kubernetes Service named %s are ignored', async (service) => {
  for (const [line, error] of Object.entries(ACCEPTED))
    expect(await errorWith(serviceLinks(service), line)).toContain(error)
  expect(await errorWith(serviceLinks(service), 'run --dir a -- true')).toContain('--port PORT is')
  expect(await errorWith(serviceLinks(service), 'run --dir a --port 1 -- true')).toContain(
    '--app-port PORT is',
  )
})

test('every variable in the documentation and the examples is accepted by every command', async () => {
  const root = join(import.meta.dirname, '../../..')
  const files = ['docs/guides', 'docs/reference', 'examples/deploy'].flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name)),
  )
  const names = new Set(
    files.flatMap((file) => readFileSync(file, 'utf8').match(/QUORUMLITE_\w*[A-Z]\b/g) ?? []),
  )
  expect(names.size).toBeGreaterThan(10)
  for (const name of names)
    expect(await errorWith({ [name]: '1' }, 'archive prune a')).toContain('--keep DURATION is')
})

test('start rejects the variables that only run reads', async () => {
  expect(await errorWith({ QUORUMLITE_PORT: '4100' }, 'start')).toContain('QUORUMLITE_PORT (the')
})

test('the variables of a flag and of its negation exclude each other', async () => {
  const both = { QUORUMLITE_READ_LEASES: '1', QUORUMLITE_NO_READ_LEASES: '1' }
  expect(await errorWith(both, 'start')).toContain('cannot be used with QUORUMLITE_NO_READ_LEASES')
})

test('empty variables, and the health command, are exempt', async () => {
  expect(await errorWith({ QUORUMLITE_OTHER: '' }, 'start')).toContain(ACCEPTED.start)
  vi.stubEnv('QUORUMLITE_OTHER', '1')
  expect((await quorumlite('health', '127.0.0.1:1', 'live')).err).not.toContain('QUORUMLITE_OTHER')
})

test.each(['"db-0"', "'db-0'\r", 'db-0\r'])('the name %j is rejected', async (name) => {
  expect(await errorWith({ QUORUMLITE_NAME: name }, 'start')).toContain(
    'QUORUMLITE_NAME is invalid',
  )
})

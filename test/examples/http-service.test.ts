import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSecretFile } from '@quorumlite/transport'
import { freeAddresses } from 'quorumlite'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ServiceProcess } from './service-process.ts'

interface Ticket {
  readonly id: number
  readonly title: string
  readonly state: string
}

const START_TIMEOUT_MS = 120_000

describe('the clustered ticket list', () => {
  const directory = makeDirectory('example')
  const secret = join(directory, 'cluster.secret')
  let peers: string[] = []
  let services: ServiceProcess[] = []

  async function start(i: number): Promise<ServiceProcess> {
    const place = ['--data', join(directory, String(i)), '--port', '0']
    const shared = ['--peers', peers.join(), '--secret', secret]
    const service = await ServiceProcess.start([...place, ...shared, '--listen', peers[i]!])
    services[i] = service
    return service
  }

  async function list(service: ServiceProcess): Promise<Ticket[]> {
    return (await service.json('GET', '/tickets')) as Ticket[]
  }

  async function leaderId(service: ServiceProcess): Promise<number> {
    const { leaderId: id } = (await service.json('GET', '/health')) as { leaderId: number }
    return id
  }

  beforeAll(async () => {
    peers = await freeAddresses(3)
    await createSecretFile(secret)
    await Promise.all(peers.map((_, i) => start(i)))
  }, START_TIMEOUT_MS)

  afterAll(async () => {
    await Promise.all(services.map((service) => service.kill()))
    removeDirectory(directory)
  })

  test('accepts writes at every process, which are immediately visible at the others', async () => {
    const titles: string[] = []
    for (const service of services) {
      const title = `of node ${service.ready.nodeId}`
      titles.push(title)
      const response = await service.request('POST', '/tickets', { title })
      expect(response.status).toBe(201)
      for (const other of services) {
        expect((await list(other)).map((ticket) => ticket.title)).toEqual(titles)
      }
    }
  })

  test('answers an invalid request with an explanation', async () => {
    const [service] = services as [ServiceProcess]
    const statuses = [
      await service.request('POST', '/tickets', { title: '' }),
      await service.request('POST', '/tickets', { name: 'no title' }),
      await service.request('POST', '/tickets/4711/close'),
      await service.request('GET', '/nothing'),
    ].map(({ status }) => status)
    expect(statuses).toEqual([422, 400, 404, 404])
    expect(await list(service)).toHaveLength(3)
  })

  test('creates one ticket for a request that is sent twice with the same key', async () => {
    const [a, b] = services as [ServiceProcess, ServiceProcess]
    const first = await a.json('POST', '/tickets', { title: 'once' }, 'key-1')
    const second = await b.json('POST', '/tickets', { title: 'once' }, 'key-1')
    expect(second).toEqual(first)
    expect((await list(a)).filter(({ title }) => title === 'once')).toHaveLength(1)
  })

  test('continues when the leader is killed, and keeps every ticket', async () => {
    const before = await list(services[0]!)
    const leader = await leaderId(services[0]!)
    const killed = services.findIndex(({ ready }) => ready.nodeId === leader)
    const victim = services[killed]!
    const survivors = services.filter((service) => service !== victim)
    await victim.kill()
    const created: unknown[] = []
    for (let n = 0; n < 10; n++) {
      const service = survivors[n % survivors.length]!
      created.push(await service.json('POST', '/tickets', { title: `after the kill ${n}` }))
    }
    const [first] = created as [Ticket]
    const closed = await survivors[0]!.json('POST', `/tickets/${first.id}/close`)
    expect(closed).toEqual({ ...first, state: 'closed' })
    const expected = [...before, closed, ...created.slice(1)]
    for (const service of survivors) expect(await list(service)).toEqual(expected)
    const back = await start(killed)
    expect(back.ready.nodeId).toBe(victim.ready.nodeId)
    expect(await list(back)).toEqual(expected)
  })

  test('transfers the leadership and exits with 0 after SIGTERM', { tags: ['posix'] }, async () => {
    const [, , observer] = services as [ServiceProcess, ServiceProcess, ServiceProcess]
    const leader = await leaderId(observer)
    const leaving = services.findIndex(({ ready }) => ready.nodeId === leader)
    const others = services.filter((_, i) => i !== leaving)
    expect(await services[leaving]!.stop()).toBe(0)
    const response = await others[0]!.request('POST', '/tickets', { title: 'after the shutdown' })
    expect(response.status).toBe(201)
    expect(await leaderId(others[0]!)).not.toBe(leader)
    expect((await list(others[1]!)).at(-1)?.title).toBe('after the shutdown')
  })
})

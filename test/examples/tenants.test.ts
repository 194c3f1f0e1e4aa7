import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses } from 'quorumlite'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { CHROMIUM, ConsoleTab, launchChromium } from '../browser/console-tab.ts'

const START = fileURLToPath(new URL('../../examples/tenants/start.js', import.meta.url))
const directory = makeDirectory('tenants')
let peers: string
let service: Service

beforeAll(async () => {
  peers = (await freeAddresses(3)).join()
  service = await startService()
})

afterAll(async () => {
  await service.stop()
  removeDirectory(directory)
})

test('an address that three teams ask for at once goes to one', async () => {
  expect(await report(0)).toEqual([])
  const statuses = await Promise.all(
    ['a', 'b', 'c'].map((team, i) => put(i, 'eve@example.com', { name: 'Eve', team })),
  )
  expect(statuses.toSorted((a, b) => a - b)).toEqual([204, 409, 409])
  expect(await put(0, 'EVE@example.com', { name: 'Eve', team: 'd' })).toBe(409)
  expect(await put(0, 'nobody@example.com/tasks/1', { title: 'x', done: false })).toBe(404)
})

test.runIf(CHROMIUM)('a page shows the task that was added through another process', async () => {
  await using browser = await launchChromium()
  await using ann = await ConsoleTab.open(browser, service.processes[0]!.url)
  await using bob = await ConsoleTab.open(browser, service.processes[1]!.url)
  for (const [name, tab] of Object.entries({ ann, bob })) {
    await tab.page.getByLabel('E-mail').fill(`${name}@example.com`)
    await tab.page.getByLabel('Name').fill(name)
    await tab.page.getByLabel('Team').fill('pages')
    await tab.click('Join')
  }
  await ann.page.getByLabel('Task').fill('<b>Water the plants')
  await ann.click('Add')
  await bob.page.getByLabel('<b>Water the plants').click()
  await ann.page.getByRole('checkbox', { checked: true }).waitFor()
  await bob.see('ann')
  await ann.click('Ask DuckDB')
  await ann.page.getByRole('row', { name: 'pages 1 1' }).waitFor()
})

test('list and report continue after a process is killed, and after a restart', async () => {
  for (const team of ['red', 'blue']) await put(0, `${team}@example.com`, { name: team, team })
  const events = await fetch(`${service.processes[1]!.url}/accounts/red@example.com/tasks`)
  await put(0, 'red@example.com/tasks/1', { title: 'first', done: true })
  await put(0, 'blue@example.com/tasks/1', { title: 'of another team', done: false })
  process.kill(service.processes[0]!.pid, 'SIGKILL')
  expect(await put(2, 'red@example.com/tasks/2', { title: 'second', done: false })).toBe(204)

  let text = ''
  for await (const chunk of events.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk
    if (/second.*\n\n$/.test(text)) break
  }
  expect(JSON.parse(text.split('data: ').at(-1)!)).toEqual([
    { id: '1', title: 'first', done: 1, owner: 'red' },
    { id: '2', title: 'second', done: 0, owner: 'red' },
  ])

  const expected = await report(1)
  expect(expected).toContainEqual({ team: 'red', tasks: 2, done: 1 })
  expect(expected).toContainEqual({ team: 'blue', tasks: 1, done: 0 })
  await service.stop()
  service = await startService()
  for (const i of [0, 1, 2]) expect(await report(i)).toEqual(expected)
})

async function put(i: number, path: string, body: object): Promise<number> {
  const response = await fetch(`${service.processes[i]!.url}/accounts/${path}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  await response.arrayBuffer()
  return response.status
}

async function report(i: number): Promise<unknown> {
  return (await fetch(`${service.processes[i]!.url}/report`)).json()
}

interface Service {
  readonly processes: readonly { pid: number; url: string }[]
  stop(): Promise<unknown>
}

async function startService(): Promise<Service> {
  const env = { ...process.env, DATA_DIR: directory, PEERS: peers, PORTS: '0,0,0' }
  const parent = Subprocess.node([START], { env, output: 'inherit-stderr', killSignal: 'SIGTERM' })
  const processes = []
  while (processes.length < 3) {
    const [, pid, url] = /^process (\d+) listening on (.+)$/.exec(await parent.nextLine())!
    processes.push({ pid: Number(pid), url: url! })
  }
  return { processes, stop: () => parent.stop() }
}

import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { untilSucceeds } from '@quorumlite/harness/wait'
import { freeAddresses } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'

const SUPERVISOR = fileURLToPath(
  new URL('../../examples/fastify-kysely/supervisor.js', import.meta.url),
)
const PATIENTLY = { timeout: 200_000, interval: 100 }
const SEATS = 25

test('each seat is sold once while all three processes are killed in turn', async () => {
  const urls = await startService()
  let requestCount = 0
  /** Tries one process after the other, as a load balancer does. */
  const request = (method: string, path: string, body?: object) =>
    untilSucceeds(async () => {
      const json = body && {
        body: JSON.stringify(body),
        headers: { 'content-type': 'application/json' },
      }
      const response = await fetch([...urls.values()][requestCount++ % urls.size] + path, {
        method,
        ...json,
      })
      const answer = { status: response.status, body: (await response.json()) as unknown }
      expect(answer).not.toMatchObject({ status: 503 })
      return answer
    }, PATIENTLY)

  expect((await request('POST', '/concerts', { title: 'Mahler 2', freeSeats: SEATS })).status).toBe(
    201,
  )
  expect((await request('PUT', '/bookings/x', { concertId: 1, seats: -1 })).status).toBe(400)

  const answers = []
  for (const pid of Array.from(urls.keys())) {
    const bookings = Array.from({ length: 10 }, (_, i) =>
      request('PUT', `/bookings/${pid}-${i}`, { concertId: 1, seats: 1 }),
    )
    await Promise.race(bookings)
    process.kill(pid, 'SIGKILL')
    urls.delete(pid)
    answers.push(...(await Promise.all(bookings)))
    await expect.poll(() => urls.size, PATIENTLY).toBe(3)
  }

  const booked = answers.filter(({ status }) => status === 200).map(({ body }) => body)
  expect(booked).toHaveLength(SEATS)
  expect(answers.filter(({ status }) => status === 409)).toHaveLength(answers.length - SEATS)
  for (const url of urls.values()) {
    const { body } = await request('GET', '/concerts/1/bookings')
    expect(new Set(body as unknown[])).toEqual(new Set(booked))
    const concerts = async () => (await fetch(`${url}/concerts`)).json()
    await expect
      .poll(concerts, PATIENTLY)
      .toContainEqual({ id: 1, title: 'Mahler 2', freeSeats: 0 })
  }
})

/** Returns the URLs by process id. Restarted processes are added when they are ready. */
async function startService(): Promise<Map<number, string>> {
  const directory = makeDirectory('example')
  const env = {
    ...process.env,
    DATA_DIR: directory,
    PEERS: (await freeAddresses(3)).join(),
    PORTS: '0,0,0',
  }
  const urls = new Map<number, string>()
  const supervisor = Subprocess.node([SUPERVISOR], {
    env,
    output: 'inherit-stderr',
    // The supervisor has to stop its own children.
    killSignal: 'SIGTERM',
    onLine(line) {
      const [, pid, url] = /^process (\d+) listening on (.+)$/.exec(line)!
      urls.set(Number(pid), url!)
    },
  })
  onTestFinished(async () => {
    await supervisor.stop()
    removeDirectory(directory)
  })
  await expect.poll(() => urls.size, PATIENTLY).toBe(3)
  return urls
}

// The time from the call of a mutation on one device until a live query on another has its result.
// The reference is the time from the call of a write until a live query of the gateway has it.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { DeviceStorage } from '@quorumlite/sync'
import { file, memory } from '@quorumlite/sync/node'
import { ProcessCluster } from '../../cluster/process-cluster.ts'
import { makeDirectory } from '../../leftovers.ts'
import { Latencies } from '../../load/latencies.ts'
import { interleaved, type Result, type SuiteOptions } from '../../suite.ts'
import {
  type CounterService,
  DATABASE,
  INCREMENT,
  READ,
  startCounterService,
} from './counter-service.ts'

const REFERENCE = 'latency: write over HTTP, live query over HTTP'
const BY_DRIVER = 'latency: write by the driver, live query over HTTP'
const IN_FILES = 'latency: device to device, in files'
const IN_MEMORY = 'latency: device to device, in memory'
/** Each write begins on an idle system. Notices of commits that follow each other within 4 ms are joined. */
const PAUSE_MS = 5

/** A way to write, and a query that shows the result. */
interface Route extends AsyncDisposable {
  write(): Promise<unknown>
  /** Resolves when the query has a new result. */
  next(): Promise<unknown>
}

export async function latency(options: SuiteOptions): Promise<Result[]> {
  if (![REFERENCE, BY_DRIVER, IN_FILES, IN_MEMORY].some(options.selects)) return []
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  using service = await startCounterService(cluster, client)
  const { access } = clusterOf(client)
  await access.grant('bench', 'write', DATABASE)
  const { token } = await access.createToken('bench')
  const routes = {
    [REFERENCE]: () => throughGateway(service, token),
    [BY_DRIVER]: () => throughGateway(service, token, client),
    [IN_FILES]: () => betweenDevices(service, file(makeDirectory('devices'))),
    [IN_MEMORY]: () => betweenDevices(service, memory()),
  }
  const results = await interleaved(
    options,
    Object.entries(routes).map(([name, open]) => ({
      label: name,
      async once(repeat) {
        await using route = await open()
        if (repeat === 0) await measure(route, options.warmUpSeconds)
        const { p50Ms, p99Ms } = await measure(route, options.seconds / 3)
        // The median repeat is chosen by the first extra figure.
        return { name, p50Ms, p99Ms, extra: { p50Ms } }
      },
    })),
  )
  const referenceMs = results.find(({ name }) => name === REFERENCE)?.p50Ms
  return results.map((result) =>
    referenceMs && [IN_FILES, IN_MEMORY].includes(result.name)
      ? {
          ...result,
          extra: { ratio: result.p50Ms! / referenceMs },
          reference: 'the first row; bar: ratio at most 3',
        }
      : { ...result, extra: {} },
  )
}

async function measure(route: Route, seconds: number): Promise<ReturnType<Latencies['summary']>> {
  const latencies = new Latencies()
  for (const endsMs = performance.now() + seconds * 1000; performance.now() < endsMs;) {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    const beganMs = performance.now()
    const shown = route.next().then(() => latencies.add(performance.now() - beganMs))
    await Promise.all([shown, route.write()])
  }
  return latencies.summary()
}

async function betweenDevices(service: CounterService, storage: DeviceStorage): Promise<Route> {
  const writer = await service.openDevice('writer', storage)
  const reader = await service.openDevice('reader', storage)
  const results = reader.live(READ)[Symbol.asyncIterator]()
  await Promise.all([results.next(), writer.query(READ)])
  return {
    write: async () => (await writer.mutate.increment()).settled,
    next: () => results.next(),
    [Symbol.asyncDispose]: async () => void (await Promise.all([writer.close(), reader.close()])),
  }
}

async function throughGateway(
  { origin }: CounterService,
  token: string,
  driver?: Client,
): Promise<Route> {
  const post = async (path: string, body: unknown): Promise<Response> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const response = await fetch(origin + path, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    })
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
    return response
  }
  const events = (await post(`/api/databases/${DATABASE}/live`, { sql: READ })).body!.getReader()
  const next = async (): Promise<void> => {
    for (let text = ''; !/"rows".*\n\n/.test(text);)
      text += Buffer.from((await events.read()).value as Uint8Array).toString()
  }
  await next()
  return {
    write: async () =>
      driver
        ? driver.database(DATABASE).execute(INCREMENT)
        : (await post('/db/execute', [INCREMENT])).text(),
    next,
    [Symbol.asyncDispose]: () => events.cancel(),
  }
}

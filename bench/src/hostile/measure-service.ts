import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { clusterOf } from '@quorumlite/cluster'
import { memory, openSynced } from '@quorumlite/sync/node'
import { MIB } from '../cluster/large-database.ts'
import { peakResidentBytes, resetPeakResidentBytes } from '../cluster/process-usage.ts'
import { runForked } from '../load/load.ts'
import type { Result, SuiteOptions } from '../suite.ts'
import { runBystander, runCalls } from './bystander.ts'
import { Service } from './service.ts'
import type { ServiceAttackSettings } from './service-attack-process.ts'
import { SERVICE_ATTACKS } from './service-attacks.ts'
import { SYNC_ATTACKS, type SyncAttack } from './sync-attacks.ts'
import { mutations } from './sync-mutations.ts'

const ATTACK_PROCESS = fileURLToPath(new URL('service-attack-process.js', import.meta.url))
const BARS = {
  gapMs: 2000,
  httpGapMs: 2000,
  errors: 0,
  elections: 0,
  pauseMs: 100,
  grownMiB: 300,
  ended: 0,
}
/** The handler shares the service's thread, and a first sync may have to wait in the queue. */
const SYNC_BARS = { ...BARS, httpGapMs: Infinity, pauseMs: 200 }
const WARM_UP_MS = 1000
/** The honest clients continue for this time after an attack, whose connections all close at once. */
const AFTERMATH_MS = 1000

/** Runs an attack on a new service, beside an honest client on the driver and one over HTTP or a device. */
export async function measureService(
  name: string,
  attack: ServiceAttackSettings['attack'],
  hasOwnServer: boolean,
  { seconds, progress, remark }: SuiteOptions,
): Promise<Result> {
  progress(name)
  await using service = await Service.start(3, hasOwnServer)
  const { cluster, client, ready, pid } = service
  const serviceAttack = SERVICE_ATTACKS.find((it) => it.name === attack)
  await serviceAttack?.prepareTenant?.(client)
  const url = serviceAttack?.callsApplication ? ready.applicationUrl : ready.url
  const { honest, ...tokens } = await service.createTokens()
  const agent = new Agent({ keepAlive: true })
  const syncAttack = SYNC_ATTACKS.find((it) => it.name === attack)
  const cursor = syncAttack && (await prepareSync(service, syncAttack))
  const runHonest = (signal: AbortSignal) =>
    Promise.all([
      runBystander(client, signal),
      runCalls(
        () => (syncAttack ? useNewDevice(ready.syncUrl) : writeAndRead(ready.url, honest, agent)),
        signal,
      ),
    ])
  await runHonest(AbortSignal.timeout(WARM_UP_MS))
  const { term } = await clusterOf(client).status()
  await service.ask('measure')
  resetPeakResidentBytes(pid)
  const bytesBefore = peakResidentBytes(pid)
  const addresses = [...cluster.addresses, ...ready.addresses]
  const settings: ServiceAttackSettings = {
    addresses,
    secretFile: cluster.secretFile,
    seconds,
    url: syncAttack ? ready.syncUrl : url,
    tokens,
    cursor,
    attack,
  }
  const stop = new AbortController()
  const [[driver, http], outcomes] = await Promise.all([
    runHonest(stop.signal),
    runForked<Record<string, number>>(ATTACK_PROCESS, settings).finally(() =>
      pause(AFTERMATH_MS).then(() => stop.abort()),
    ),
  ])
  agent.destroy()
  const counts = Object.entries(outcomes).map(([outcome, count]) => `${count} ${outcome}`)
  remark(`${name}: ${counts.join(', ') || 'no responses'}`)
  const errors = [...driver.errors, ...http.errors]
  for (const error of new Set(errors)) remark(`${name}: an honest client got ${error}`)
  const { pauseMs, pauseP99Ms, restarts } = await service.ask('measure')
  const extra: typeof BARS = {
    gapMs: driver.gapMs,
    httpGapMs: http.gapMs,
    errors: errors.length,
    elections: (await clusterOf(client).status()).term - term,
    pauseMs,
    grownMiB: (peakResidentBytes(pid) - bytesBefore) / MIB,
    ended: restarts + cluster.nodes.filter(({ running }) => !running).length,
  }
  const missed = Object.entries(syncAttack ? SYNC_BARS : BARS).filter(
    ([figure, bar]) => extra[figure as keyof typeof BARS] > bar,
  )
  const reference =
    missed.map(([figure, bar]) => `${figure} ABOVE ${bar}`).join(', ') || 'within the bars'
  return { name, extra: { ...extra, pauseP99Ms }, reference }
}

/** Fills the databases, and resolves with a cursor from before that. */
async function prepareSync({ client, ready }: Service, { prepare }: SyncAttack): Promise<string> {
  for (const name of ['main', 'tenant']) await client.database(name).execute('CREATE TABLE note(v)')
  const url = `${ready.syncUrl}/pull?protocol=2&name=tenant&device=a&until=current`
  const events = await (await fetch(url, { headers: { 'x-user': 'eve' } })).text()
  // The handler then closes its shared reader, so that each attacker has to read for itself.
  await pause(6000)
  await prepare?.(client.database('tenant'))
  return /"cursor":"([^"]+)"/.exec(events)![1]!
}

/** A new device takes its first sync, and makes three mutations. Any error of its status counts. */
async function useNewDevice(url: string): Promise<void> {
  const headers = (): Record<string, string> => ({ 'x-user': 'ann' })
  await using device = await openSynced({
    url,
    name: 'main',
    mutations,
    storage: memory(),
    headers,
  })
  const failure = new Promise((_, reject) =>
    device.onStatus(({ error }) => error && reject(new Error(error.message))),
  )
  const write = async (): Promise<void> => {
    for (let i = 0; i < 3; i++) await (await device.mutate.add()).settled
  }
  await Promise.race([failure, write()])
}

/** The write uses a connection that stays open, and the read a new one. */
async function writeAndRead(url: string, token: string, agent: Agent): Promise<void> {
  const send = (path: string, sql: string, own: Agent | false): Promise<void> =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', agent: own, headers: { authorization: `Bearer ${token}` } }
      const sent = request(url + path, options, (response) => {
        const check = (body: string): void =>
          response.statusCode === 200 && !body.includes('"error"')
            ? resolve()
            : reject(new Error(body))
        text(response).then(check, reject)
      })
      sent.on('error', reject).end(JSON.stringify([sql]))
    })
  await send('/db/execute', 'INSERT INTO bystander VALUES (0)', agent)
  await send('/db/query', 'SELECT max(rowid) FROM bystander', false)
}

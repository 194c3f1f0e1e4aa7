// A real service under load is paused with both of its clocks stopped. Set `QL_KNEX` to the directory of
// an installed Knex to use its pool, and `QL_PAUSES` to choose the number of pauses.

import { openSync, writeSync } from 'node:fs'
import { Agent, get } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses, generateSecret, open } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { preloading } from '../../support/preload.ts'
import { scaled } from '../../support/scale.mjs'

const PAUSES = Number(process.env['QL_PAUSES'] ?? scaled(3, { nightly: 200 }))
const SERVICE = fileURLToPath(new URL('../../support/paused-service.js', import.meta.url))
const PRELOAD = fileURLToPath(new URL('../../support/stopped-clocks.cjs', import.meta.url))
const ROUTES = ['/plain', '/pool', '/queue']
const CALLERS_PER_ROUTE = 3

test(
  'no response of a service is stale after its machine was paused',
  { tags: ['posix'], timeout: 120_000 + 10_000 * PAUSES },
  async () => {
    const directory = makeDirectory('paused')
    const peers = await freeAddresses(3)
    const secret = generateSecret()
    const optionsOf = (i: number) => ({
      dataDir: join(directory, `${i}`),
      name: `n${i}`,
      listen: [peers[i]!],
      peers,
      secret,
    })
    const QL_HIDDEN_TIME = join(directory, 'hidden')
    const hiddenTime = openSync(QL_HIDDEN_TIME, 'w')
    const env = { ...preloading(PRELOAD).env, QL_HIDDEN_TIME }
    const service = Subprocess.fork([SERVICE, JSON.stringify(optionsOf(2))], { env })
    const agent = new Agent({ keepAlive: true })
    const listening = service.nextMessage<number>()
    const nodes = await Promise.all([open(optionsOf(0)), open(optionsOf(1))])
    onTestFinished(async () => {
      agent.destroy()
      await service.kill()
      await Promise.all(nodes.map((node) => node.close()))
      removeDirectory(directory)
    })
    const port = await listening
    const [{ db, client, cluster }] = nodes
    await db.execute('create table counter (n); insert into counter values (0)')

    let acknowledged = 0
    let responses = 0
    const stale: string[] = []
    const request = async (path: string): Promise<void> => {
      const least = acknowledged
      const body = await new Promise<string>((resolve, reject) => {
        get({ host: '127.0.0.1', port, path, agent }, (it) => resolve(text(it))).on('error', reject)
      })
      if (!(Number(body) >= least)) stale.push(`${path} returned ${body} after ${least}`)
      responses++
    }
    const paths = ROUTES.flatMap((path) => Array(CALLERS_PER_ROUTE).fill(path))
    const callers = paths.map(async (path) => {
      while (acknowledged < PAUSES) await request(path)
    })

    const { nodeId } = (await cluster.nodes()).find(({ name }) => name === 'n2')!
    const hasLease = async () => (await client.status(nodeId)).hasReadLease
    let hiddenMs = 0
    while (acknowledged < PAUSES) {
      // Every third pause hits the leader.
      await cluster.transferLeadership(`n${acknowledged % 3}`)
      // This leaves idle connections for the requests that are sent during the pause.
      await Promise.all(paths.map(request))
      // A pause means little unless it hits a node that holds a lease.
      await expect.poll(hasLease, { timeout: 60_000 }).toBe(true)
      service.freeze()
      const frozenMs = Date.now()
      await db.execute('update counter set n = n + 1')
      acknowledged++
      const late = Promise.all(paths.map(request))
      await db.query('select 1')
      hiddenMs += Date.now() - frozenMs
      writeSync(hiddenTime, new Float64Array([hiddenMs - 1]), 0, 8, 0)
      service.resume()
      await late
    }
    await Promise.all(callers)
    if (PAUSES > 3) console.log(`${PAUSES} pauses, ${responses} responses, ${stale.length} stale`)
    expect(stale).toEqual([])
  },
)

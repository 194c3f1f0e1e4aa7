import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSeededRandom } from '@quorumlite/runtime'
import { freeAddresses, generateSecret } from 'quorumlite'
import { afterAll, expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { preloading } from '../../support/preload.ts'

/** The test goes on until there have been this many writes, and 50 times as many reads. */
const WRITES = scaled(0, { nightly: 20_000 })
const SERVICE = fileURLToPath(new URL('../../support/leased-reads.js', import.meta.url))
const PRELOAD = fileURLToPath(new URL('../../support/process-faults.cjs', import.meta.url))
const SERVICES = [0, 1, 2]
/** The numbers that each service writes into the board, before the values that it has seen. */
const COUNTERS = ['reads', 'localReads', 'staleReads', 'writes'] as const
const FIELDS = COUNTERS.length + SERVICES.length
const DAY_MS = 86_400_000

const directory = makeDirectory('leases')
const boardFile = join(directory, 'board')
const children: Subprocess[] = []
const peers = await freeAddresses(SERVICES.length)
const shared = { peers, secret: generateSecret(), readLeases: true }

afterAll(async () => {
  await Promise.all(children.map((child) => child.kill()))
  removeDirectory(directory)
})

function start(own: number): void {
  const options = { ...shared, dataDir: join(directory, `${own}`), listen: [shared.peers[own]] }
  const argument = JSON.stringify({ own, boardFile, fields: FIELDS, options })
  children[own] = Subprocess.fork([SERVICE, argument], preloading(PRELOAD))
}

function total(counter: (typeof COUNTERS)[number], services = SERVICES): number {
  const board = readFileSync(boardFile)
  const at = (own: number): number => 8 * (own * FIELDS + COUNTERS.indexOf(counter))
  return services.reduce((sum, own) => sum + board.readDoubleLE(at(own)), 0)
}

/** Waits until these services have counted so many more. */
async function progress(
  counter: (typeof COUNTERS)[number],
  services: number[],
  more: number,
): Promise<void> {
  const goal = total(counter, services) + more
  await expect
    .poll(() => total(counter, services), { timeout: 90_000, interval: 10 })
    .toBeGreaterThanOrEqual(goal)
}

/** Each fault begins, and returns what ends it. */
const FAULTS: Record<string, (own: number) => Promise<() => unknown>> = {
  async frozen(own) {
    children[own]!.freeze()
    return () => children[own]!.resume()
  },
  async 'cut off'(own) {
    children[own]!.send({ isCutOff: true })
    return () => children[own]!.send({ isCutOff: false })
  },
  async 'cut off, with its wall clock set back'(own) {
    children[own]!.send({ isCutOff: true, wallOffsetMs: -DAY_MS })
    return () => children[own]!.send({ isCutOff: false, wallOffsetMs: 0 })
  },
  async killed(own) {
    await children[own]!.kill()
    return () => start(own)
  },
}

test(
  'no read is stale while processes are frozen, cut off or killed, and their clocks jump',
  { tags: ['posix'], timeout: 300_000 + 50 * WRITES },
  async () => {
    const random = createSeededRandom(SEED)
    writeFileSync(boardFile, new Uint8Array(8 * FIELDS * SERVICES.length))
    SERVICES.forEach(start)
    do {
      for (const [name, begin] of Object.entries(FAULTS)) {
        const victim = Math.floor(random.next() * SERVICES.length)
        // A fault means little unless it hits a node that reads under a lease.
        await progress('localReads', [victim], 20)
        const end = await begin(victim)
        await progress(
          'writes',
          SERVICES.filter((own) => own !== victim),
          40,
        )
        end()
        await progress('reads', [victim], 20)
        expect(total('staleReads'), `after service ${victim} was ${name}`).toBe(0)
      }
    } while (total('writes') < WRITES || total('reads') < 50 * WRITES)
    if (WRITES > 0)
      console.log(COUNTERS.map((counter) => `${total(counter)} ${counter}`).join(', '))
  },
)

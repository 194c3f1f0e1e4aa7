import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import type { NodeStatus } from '@quorumlite/wire'
import { addSecret, retireSecret } from 'quorumlite/admin'
import { ProcessCluster } from '../cluster/process-cluster.ts'
import type { Result, Suite } from '../suite.ts'

const ROUNDS = 6
const WRITERS = 64
const POLL_MS = 100

export const rotation: Suite = {
  name: 'rotation',
  summary: 'failed calls and pauses of 64 writers while the secret and the node keys rotate',
  async run({ progress, selects }) {
    if (!selects('rotation.secret') && !selects('rotation.key')) return []
    await using cluster = await ProcessCluster.start()
    await using client = await cluster.connect()
    await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v)')

    const untilAll = async (holds: (status: NodeStatus) => boolean): Promise<void> => {
      do await pause(POLL_MS)
      while (
        !(await clusterOf(client).status()).nodes.every(({ status }) => status && holds(status))
      )
    }
    const rotateSecret = async (): Promise<void> => {
      const [old] = (await client.status(1)).secretFingerprints
      await addSecret(cluster.secretFile)
      await untilAll(({ secretFingerprints }) => secretFingerprints.length === 2)
      await retireSecret(cluster.secretFile, old!)
      await untilAll(({ secretFingerprints }) => secretFingerprints.length === 1)
    }
    const rotateKey = async (round: number): Promise<void> => {
      const leader = await cluster.leader(client)
      await cluster.nodes[leader]!.stop()
      await cluster.startNode(leader, { args: ['--key-generation', String(round + 2)] })
      await untilAll(({ members, peerId }) => members.some((member) => member.peerId === peerId))
    }

    const results: Result[] = []
    for (const [name, rotate] of Object.entries({
      'rotation.secret': rotateSecret,
      'rotation.key': rotateKey,
    })) {
      if (!selects(name)) continue
      const pausesMs: number[] = []
      let failedCalls = 0
      const write = (): Promise<unknown> =>
        client.execute('INSERT INTO kv(v) VALUES(1)').catch(() => failedCalls++)
      for (let round = 0; round < ROUNDS; round++) {
        pausesMs.push(await longestPauseMs(write, rotate(round)))
        progress(`${name}, round ${round + 1}: ${Math.round(pausesMs.at(-1)!)} ms`)
      }
      const sorted = pausesMs.toSorted((a, b) => a - b)
      const extra = {
        failedCalls,
        medianMs: sorted[ROUNDS / 2]!,
        worstMs: sorted.at(-1)!,
        rounds: ROUNDS,
      }
      results.push({ name, extra, reference: 'bar 0 failed calls' })
    }
    return results
  },
}

/** The longest time without a completed write until `change` is done. */
async function longestPauseMs(
  write: () => Promise<unknown>,
  change: Promise<void>,
): Promise<number> {
  const done = new AbortController()
  let lastMs = performance.now()
  let longestMs = 0
  const loop = async (): Promise<void> => {
    while (!done.signal.aborted) {
      await write()
      longestMs = Math.max(longestMs, performance.now() - lastMs)
      lastMs = performance.now()
    }
  }
  await Promise.all([change.finally(() => done.abort()), ...Array.from({ length: WRITERS }, loop)])
  return longestMs
}

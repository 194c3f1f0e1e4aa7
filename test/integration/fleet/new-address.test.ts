import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses, generateSecret, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'

test('the agent runs on a node after all members have moved since its start, as pods do', async () => {
  const directory = makeDirectory('test')
  const secret = generateSecret()
  const addresses = await freeAddresses(6)
  const [before, after] = [addresses.slice(0, 3), addresses.slice(3)]
  const start = (i: number, peers: string[], more?: Partial<OpenOptions>): Promise<Quorumlite> => {
    const dataDir = join(directory, `${i}`)
    return open({ dataDir, peers, listen: [peers[i]!], secret, threads: 'inline', ...more })
  }
  const nodes = await Promise.all(before.map((_, i) => start(i, before)))
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()))
    removeDirectory(directory)
  })
  const move = async (i: number, more?: Partial<OpenOptions>): Promise<void> => {
    await nodes[i]!.close()
    nodes[i] = await start(i, after, more)
  }
  // A transfer fails while the node has not caught up.
  const lead = async (i: number): Promise<void> => {
    const { cluster, node } = nodes[i]!
    await expect.poll(() => cluster.transferLeadership(node.nodeId).then(() => true)).toBe(true)
  }

  // Only node 2 has an agent, which bootstraps the fleet when that node leads.
  await lead(0)
  // The first node that moves has to list a running member. Otherwise it counts as a copy.
  await move(2, { fleet: {}, peers: after.with(0, before[0]!) })
  await move(1)
  await lead(1)
  await move(0)
  await lead(2)
  const { clusters } = await nodes[2]!.fleet!.overview({ timeoutMs: 60_000 })
  expect(clusters).toMatchObject([{ name: 'c1' }])
})

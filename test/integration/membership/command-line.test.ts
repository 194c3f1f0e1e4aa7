import { execFile } from 'node:child_process'
import { MAIN } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { freeAddresses } from 'quorumlite'
import { expect, test } from 'vitest'

const PATIENT = { timeout: 60_000 }

/** The exit code and the output. */
function run(...args: string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(process.execPath, [MAIN, ...args], (error, out, err) =>
      resolve(`${error?.code ?? 0} ${out}${err}`.trim()),
    )
  })
}

test(
  'policy, role, status and health work on processes, and SIGTERM drains a node that leaves',
  { tags: ['posix'], timeout: 240_000 },
  async () => {
    const [health = ''] = await freeAddresses(1)
    const leaving = ['--health', health, '--leave-on-stop', '--drain-timeout', '120s']
    await using cluster = await ProcessCluster.start(3, (i) => ({
      args: ['--failure-domain', `zone-${i}`, ...(i === 0 ? leaving : [])],
    }))
    const admin = (...args: string[]): Promise<string> =>
      run(
        ...args,
        '--connect',
        cluster.peers[1]!,
        '--secret',
        cluster.secretFile,
        '--timeout',
        '60s',
      )
    expect(await admin('policy', '--standbys', '1', '--json')).toBe(
      '0 {"voters":3,"standbys":1,"replaceAfterMs":10000}',
    )
    await expect
      .poll(() => admin('status'), PATIENT)
      .toContain('can survive the loss of any one node, or of any one failure domain')
    expect(await admin('role', 'node-0', 'standby', '--force')).toBe('0 node 1 is now a standby')
    await expect.poll(() => run('health', health), PATIENT).toBe('0 ready')

    const client = await cluster.connect()
    const large =
      'with recursive n(i) as (select 1 union all select i + 1 from n where i < 2000) select zeroblob(2000) from n'
    let rows = 0
    for await (const _ of client.stream(large, [], { readFrom: 1, window: 1 })) {
      if (rows++ > 0) continue
      cluster.nodes[0]!.signal('SIGTERM')
      const read = async (): Promise<unknown> => (await fetch(`http://${health}/ready`)).json()
      await expect
        .poll(read, PATIENT)
        .toMatchObject({ live: true, ready: false, reason: 'the node is shutting down' })
    }
    expect(rows).toBe(2_000)
    expect(await cluster.nodes[0]!.exited).toBe(0)
    expect(await run('health', health, 'live')).toMatch(/^1 not live: .*ECONNREFUSED/)
    await expect
      .poll(() => admin('status', '--verbose'), PATIENT)
      .toContain('node 1 was removed: the change was explicitly requested')
  },
)

// @module-tag posix

import { execFile } from 'node:child_process'
import { chmod, copyFile, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { clusterOf } from '@quorumlite/cluster'
import { MAIN } from '@quorumlite/harness/command-line'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import type { NodeStatus } from '@quorumlite/wire'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { auditInserts, InsertLoad } from '../../support/insert-load.ts'

async function quorumlite(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout.trim()
}

test('by the command line, a node joins with a token, and secret and node keys rotate; no write fails', async () => {
  await using cluster = await ProcessCluster.start(2)
  const { secretFile, directory, peers, nodes } = cluster
  const connection = ['--connect', peers[0]!, '--secret', secretFile, '--timeout', '60s']
  const client = await cluster.connect()
  const untilAll = (what: string, holds: (status: NodeStatus) => boolean): Promise<unknown> =>
    until(async () => {
      const reports = (await clusterOf(client).status({ timeoutMs: 30_000 })).nodes
      return reports.every(({ status }) => status && holds(status))
    }, what)
  const load = await InsertLoad.start(client, 1)

  const tokenFile = join(directory, 'join.token')
  await writeFile(tokenFile, await quorumlite('join-token', ...connection), { mode: 0o600 })
  const dataDir = join(directory, 'joined')
  const joining = [
    '--data',
    dataDir,
    '--peers',
    peers[0]!,
    '--listen',
    '127.0.0.1:0',
    '--join-token',
    tokenFile,
  ]
  nodes[2] = await NodeSubprocess.start(joining)
  await untilAll('third voter', ({ confState }) => confState.voters.length === 3)

  const oldSecret = await readFile(secretFile, 'utf8')
  await chmod(secretFile, 0o640)
  const distribute = async (fingerprints: string): Promise<string[]> => {
    await copyFile(secretFile, join(dataDir, 'cluster.secret'))
    await untilAll(
      'reload',
      ({ secretFingerprints }) => secretFingerprints.join('\n') === fingerprints,
    )
    return fingerprints.split('\n')
  }
  const [old, fresh] = await distribute(await quorumlite('secret', secretFile, '--add'))
  expect(await distribute(await quorumlite('secret', secretFile, '--retire', old!))).toEqual([
    fresh,
  ])
  await expect(quorumlite('secret', secretFile, '--retire', fresh!)).rejects.toThrow(
    'is the only secret',
  )
  expect((await stat(secretFile)).mode & 0o777).toBe(0o640)
  await expect(cluster.connect({ secret: oldSecret })).rejects.toMatchObject({
    code: 'AUTHENTICATION_FAILED',
  })

  for (const [i, args] of [cluster.argumentsOf(0), cluster.argumentsOf(1), joining].entries()) {
    const before = nodes[i]!.ready
    await nodes[i]!.stop()
    nodes[i] = await NodeSubprocess.start([...args, '--key-generation', '2'])
    const { nodeId, peerId } = nodes[i].ready
    expect(nodeId).toBe(before.nodeId)
    expect(peerId).not.toBe(before.peerId)
    await untilAll('record of the key', ({ members }) => members[nodeId - 1]?.peerId === peerId)
  }

  const outcome = await load.stop()
  expect(outcome.rejected).toEqual([])
  expect(await auditInserts(client, outcome)).toEqual({ lost: [], doubled: [], surplus: [] })
  await nodes[2].stop()
  for (const entry of await readdir(join(dataDir, 'storage'), {
    recursive: true,
    withFileTypes: true,
  })) {
    if (!entry.isFile()) continue
    expect(
      /ql[sj]_[\w-]{8}/.test(await readFile(join(entry.parentPath, entry.name), 'latin1')),
    ).toBe(false)
  }
}, 300_000)

test('an embedded node rotates its key, and keeps its data', async () => {
  await using files = await ProcessCluster.prepare(1)
  const options = {
    dataDir: join(files.directory, 'data'),
    bootstrap: true,
    threads: 'inline',
  } as const
  await using before = await open(options)
  await before.db.execute('create table t (a)')
  await before.close()
  await using after = await open({ ...options, keyGeneration: 2 })
  expect(after.node.peerId).not.toBe(before.node.peerId)
  expect(await after.db.execute('insert into t values (1)')).toMatchObject({ changes: 1 })
  expect(await readdir(options.dataDir)).not.toContain('node.key.next')
})

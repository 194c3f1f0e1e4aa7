// The work of the option `archive` on one node: it checks the store, and archives while the node leads.

import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { type ArchiveSettings, checkArchive } from '@quorumlite/archive'
import { type Client, connect, type ConnectOptions, nodeRequestsOf } from '@quorumlite/client'
import { createIdentity } from '@quorumlite/transport'
import { type ArchiveCheck, type NodeStatus, OptionError } from '@quorumlite/wire'
import { type LocalNode, LocalTransport } from '../local-transport.ts'
import { describeFailure, runReportingArchiver, sendReport } from './reporting-archiver.ts'

export interface LeaderArchiverOptions {
  readonly node: LocalNode
  readonly secret: ConnectOptions['secret']
  readonly archive: ArchiveSettings
  /** The archiver then uploads what is acknowledged, for some seconds at most. */
  readonly signal: AbortSignal
}

const ROLE_CHECK_MS = 200
const RETRY_MS = 5_000
/** A leader that was replaced notices that within 2 s, and its archiver then uploads for 3 s more. */
const HANDOVER_MS = 6_000

/** Resolves after `signal` has aborted. @throws as `connect` and `runArchiver` */
export async function runLeaderArchiver(options: LeaderArchiverOptions): Promise<void> {
  const { node, secret, signal } = options
  const { addresses, members, nodeId } = node.info
  const others = members.filter((member) => member.nodeId !== nodeId)
  const transport = new LocalTransport(node, await createIdentity())
  const failed = new AbortController()
  try {
    await using client = await connect({
      addresses: [...addresses, ...others.flatMap((member) => member.addresses)],
      secret,
      transport,
      signal,
      timeoutMs: 60_000,
      waitForMajority: true,
      tracing: false,
    })
    const task = { ...options, signal: AbortSignal.any([signal, failed.signal]) }
    await Promise.all([checkStore(client, task), archiveWhileLeading(client, task)])
  } catch (error) {
    failed.abort()
    if (!signal.aborted) throw error
  } finally {
    await transport.close()
  }
}

/** A follower does so too: otherwise its wrong credentials would show only after a failover. */
async function checkStore(
  client: Client,
  { node, archive, signal }: LeaderArchiverOptions,
): Promise<void> {
  const { nodeId, clusterId } = node.info
  const name = `node-${nodeId}-${clusterId}`
  const report = (check: ArchiveCheck): Promise<boolean> =>
    sendReport(client, nodeId, { status: undefined, check })
  await report({ name: '', error: '' })
  while (!signal.aborted) {
    const check = await checkArchive(archive.url, {
      credentials: archive.credentials,
      singleArchiver: archive.singleArchiver,
      keys: archive.keys,
      node: name,
      signal,
    }).then(
      () => ({ name, error: '' }),
      (error: unknown) => ({ name: '', error: describeFailure(error) }),
    )
    if (signal.aborted || ((await report(check)) && !check.error)) return
    await wait(RETRY_MS, signal)
  }
}

/** The election is the lease. Two archivers overlap briefly after a change, which the archive allows. */
async function archiveWhileLeading(
  client: Client,
  { node, archive, signal }: LeaderArchiverOptions,
): Promise<void> {
  const { nodeId } = node.info
  const sharedWith = async (): Promise<string[]> => {
    const all = await Promise.all(
      client.members.map((it) => briefStatus(client, it.nodeId, signal)),
    )
    return all.flatMap((status) => status?.archiveCheck?.name || [])
  }
  const waitFor = async (isLeader: boolean, until: AbortSignal): Promise<void> => {
    while (!until.aborted) {
      if (((await briefStatus(client, nodeId, until))?.role === 'leader') === isLeader) return
      await wait(ROLE_CHECK_MS, until)
    }
  }
  for (await waitFor(true, signal); !signal.aborted; await waitFor(true, signal)) {
    const term = new AbortController()
    const end = (): void => term.abort()
    signal.addEventListener('abort', end)
    void waitFor(false, term.signal).then(end)
    try {
      // The store may be unable to keep the archivers of two leaders apart.
      if (archive.singleArchiver && client.members.length > 1) await wait(HANDOVER_MS, term.signal)
      await runReportingArchiver(client, { ...archive, sharedWith, signal: term.signal }, nodeId)
    } catch (error) {
      // The URL is wrong, which the check has reported.
      if (!(error instanceof OptionError)) throw error
      if (!signal.aborted) await once(signal, 'abort')
    } finally {
      end()
      signal.removeEventListener('abort', end)
    }
  }
}

function briefStatus(
  client: Client,
  nodeId: number,
  signal: AbortSignal,
): Promise<NodeStatus | undefined> {
  const request = { kind: 'status', value: { withoutDatabases: true } } as const
  return nodeRequestsOf(client)
    .requestNode(nodeId, request, 'status', { timeoutMs: RETRY_MS, signal })
    .catch(() => undefined)
}

async function wait(durationMs: number, signal: AbortSignal): Promise<void> {
  await pause(durationMs, undefined, { signal }).catch(() => undefined)
}

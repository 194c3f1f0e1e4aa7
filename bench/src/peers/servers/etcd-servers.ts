// Three members of etcd with default settings. https://etcd.io/docs/v3.4/op-guide/clustering/

import { setTimeout as pause } from 'node:timers/promises'
import { freeAddresses } from 'quorumlite'
import { EtcdClient } from '../clients/etcd-client.ts'
import { CALL_TIMEOUT_MS } from '../service.ts'
import type { Owner } from './owner.ts'
import { RunningProgram } from './running-program.ts'
import { timeWhileFrozen, type Servers } from './servers.ts'

/** The largest that etcd recommends. With the default of 2 GiB, it would soon refuse large writes. */
const QUOTA_BYTES = 8 * 2 ** 30
const PUT_AGAIN_MS = 25
const STATUS_TIMEOUT_MS = 1_000

interface Member {
  readonly origin: string
  readonly program: RunningProgram
}

export async function startEtcd(
  file: string,
  owner: Owner,
  addVersion: (what: string, version: string) => void,
): Promise<Servers> {
  const directory = owner.makeDirectory('etcd')
  const urls = (await freeAddresses(6)).map((address) => `http://${address}`)
  const peerUrls = urls.splice(3)
  const members = urls.map((origin, i): Member => {
    const args = Object.entries({
      name: `member-${i}`,
      'listen-client-urls': origin,
      'advertise-client-urls': origin,
      'listen-peer-urls': peerUrls[i],
      'initial-advertise-peer-urls': peerUrls[i],
      'initial-cluster': peerUrls.map((url, j) => `member-${j}=${url}`).join(),
      'quota-backend-bytes': QUOTA_BYTES,
    }).map(([name, value]) => `--${name}=${value}`)
    // etcd takes settings from variables that begin with ETCD_, too.
    const options = { cwd: directory, env: {}, killSignal: 'SIGKILL' } as const
    return { origin, program: owner.use(new RunningProgram([file, ...args], options)) }
  })
  for (const { origin, program } of members) {
    addVersion('etcd', (await program.until(() => statusOf(origin))).version)
  }

  const leader = (): Promise<Member> => members[0]!.program.until(() => leaderOf(members))
  return {
    isJavaScript: false,
    pids: () => members.map(({ program }) => program.pid),
    // Other members would forward each request to the leader.
    target: async () => ({ kind: 'etcd', origin: (await leader()).origin }),
    async freezeLeader() {
      const frozen = await leader()
      await using client = new EtcdClient(members.find((each) => each !== frozen)!.origin)
      await put(client)
      return await timeWhileFrozen(frozen.program.pid, () => putUntilDone(client))
    },
  }
}

const put = (client: EtcdClient): Promise<void> => client.insert('freeze', 0, new Uint8Array(1))

/** A put that was forwarded to a frozen leader waits for seconds, so the next ones do not wait for it. */
async function putUntilDone(client: EtcdClient): Promise<void> {
  const deadlineMs = performance.now() + CALL_TIMEOUT_MS
  const attempts: Promise<boolean>[] = []
  let cause: unknown
  while (performance.now() < deadlineMs) {
    attempts.push(
      new Promise((resolve) => {
        put(client).then(
          () => resolve(true),
          (error: unknown) => (cause = error),
        )
      }),
    )
    if (await Promise.race([...attempts, pause(PUT_AGAIN_MS, false)])) return
  }
  throw new Error('etcd has not replaced its frozen leader', { cause })
}

async function leaderOf(members: readonly Member[]): Promise<Member> {
  const statuses = await Promise.all(members.map(({ origin }) => statusOf(origin)))
  const isLeader = ({ header }: Status): boolean =>
    statuses.every(({ leader }) => leader === header.member_id)
  const found = members[statuses.findIndex(isLeader)]
  if (!found) throw new Error('the members do not agree on a leader')
  return found
}

interface Status {
  readonly header: { readonly member_id: string }
  readonly version: string
  readonly leader?: string
}

/** Uses the JSON gateway, which every etcd has. */
async function statusOf(origin: string): Promise<Status> {
  const response = await fetch(`${origin}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
    signal: AbortSignal.timeout(STATUS_TIMEOUT_MS),
  })
  if (!response.ok) throw new Error(`its status was answered with HTTP ${response.status}`)
  return (await response.json()) as Status
}

import type { Metrics } from '@quorumlite/wire'
import type { ClientOptions } from 'quorumlite'
import type { Service, Target } from '../service.ts'

/**
 * In which processes of quorumlite callers run. A guest shares the directory of a follower. With
 * `pairs`, each machine gets a new guest, and callers run in both of its processes.
 */
export type Embedding = 'follower' | 'leader' | 'guest' | 'all' | 'pairs'

/** Three servers of one system on loopback. A write is answered when two of them have synced it. */
export interface Servers {
  readonly isJavaScript: boolean
  /** All of their processes. */
  pids(): number[]
  /** Where clients connect now. Only quorumlite has tokens. */
  target(credential?: 'write token'): Promise<Target>
  /** Only in quorumlite: the process of a node with this role, or those of all nodes. */
  processesOf?(role: Embedding, client: ClientOptions): Promise<Service[] | undefined>
  /** Only in systems that replace a leader: freezes it, and returns the time until a write succeeds. */
  freezeLeader?(): Promise<number>
  /** Only in quorumlite: returns the metrics of each node. */
  readonly metrics?: () => Promise<Metrics[]>
  /** Only in quorumlite: replaces all processes, and resolves when a write has succeeded. */
  restart?(): Promise<void>
  /** Only in quorumlite: applies the slow disk or the throttling of its circumstance, until disposal. */
  slowDown?(): Promise<AsyncDisposable>
}

/** Returns the milliseconds that `write` takes while the process is stopped. */
export async function timeWhileFrozen(pid: number, write: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now()
  process.kill(pid, 'SIGSTOP')
  try {
    await write()
    return performance.now() - beganMs
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

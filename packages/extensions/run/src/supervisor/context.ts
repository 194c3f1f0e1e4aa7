import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Cluster } from '@quorumlite/cluster'
import type { Gate } from '../gate/gate.ts'
import type { Log } from '../log.ts'
import type { Account } from '../program/account.ts'
import type { Launcher } from '../program/launcher.ts'
import type { Store } from '../store/store.ts'
import type { Monitor } from './monitor.ts'

export interface HealthOptions {
  /** A path that must respond with a status below 400. Without it, the port only has to be open. */
  readonly path: string | undefined
  /** How long the program may take to pass its first check. */
  readonly startupTimeoutMs: number
  /** How long checks may fail after that. */
  readonly unhealthyTimeoutMs: number
}

/** What the parts of a supervisor share, once its node is running. */
export interface Context {
  /** The program's directory, without links. */
  readonly directory: string
  /** The supervisor's own directory in the node's data directory. */
  readonly ownDirectory: string
  readonly dataDir: string
  readonly excludes: readonly string[]
  /** Directories outside `directory` whose databases need not be replicated. */
  readonly unreplicated: readonly string[]
  readonly appPort: number
  readonly appVersion: string | undefined
  readonly health: HealthOptions
  readonly hasS3Archive: boolean
  readonly drainMs: number
  readonly account: Account | undefined
  readonly nodeId: number
  readonly cluster: Cluster
  readonly store: Store
  readonly gate: Gate
  readonly launcher: Launcher
  readonly monitor: Monitor
  readonly log: Log
  /** Aborts when the supervisor is asked to stop. */
  readonly signal: AbortSignal
}

/** How often a supervisor reads the state while no program serves. That is a local read. */
export const POLL_MS = 50

/** A signal that never aborts, for work that must finish before shutdown. */
export const NEVER: AbortSignal = new AbortController().signal

const PROGRESS_MS = 5_000

/** Returns a function that logs the progress of long work, at most every few seconds. */
export function createProgressLog(log: Log): (message: string) => void {
  let loggedMs = systemClock.nowMs()
  return (message) => {
    if (systemClock.nowMs() - loggedMs < PROGRESS_MS) return
    loggedMs = systemClock.nowMs()
    log('info', message)
  }
}

export function describeError(error: unknown): string {
  const { message } = error as Error
  // The hint of a retryable error is for the callers of the driver, and the supervisor retries itself.
  return error instanceof QuorumliteError && !error.retryable
    ? `${message}. ${error.hint}`
    : message
}

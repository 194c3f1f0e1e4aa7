// The host's side of the `archive` option.

import assert from 'node:assert'
import type {
  BeforeBootstrap,
  BeforeRestart,
  NodeWithMonitoring,
  NodeEvent,
  NodeOptions,
  StartupContext,
} from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { keepRunning, runService } from '../services/run-service.ts'
import { secretOf } from '../options/secret-option.ts'
import type { ServiceStop } from '../services/service.ts'
import type { NodeArchiveOptions } from '../options/archive-options.ts'
import { ARCHIVER_SERVICE } from './archiver-service.ts'
import { BootstrapCheck, type StartOptions } from './bootstrap-check.ts'
import type { ArchiverTask } from './leader-archiver.ts'
import { checkRestart } from './restart-check.ts'

const CLOSE_TIMEOUT_MS = 10_000
/**
 * Extra time, on top of the drain timeout, for the thread to finish a handover and close its
 * client.
 */
const EXIT_MS = 5_000
/** The archiver allocates mostly buffers, so a larger young generation would only take memory. */
const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 3 }

interface Attached {
  readonly node: NodeWithMonitoring
  /** Resolves when the archiver has stopped, with an error if the archive may be incomplete. */
  readonly ended: Promise<QuorumliteError | undefined>
}

/** Runs the archiver beside a node, and restarts it whenever it fails. */
export class NodeArchiver {
  readonly beforeOpen = (context: StartupContext): Promise<void> =>
    this.#bootstrapCheck.resume(context)
  readonly beforeBootstrap: BeforeBootstrap = (context) => this.#bootstrapCheck.decide(context)
  readonly beforeRestart: BeforeRestart
  readonly #bootstrapCheck: BootstrapCheck
  readonly #task: ArchiverTask
  readonly #stopping = new AbortController()
  #attached: Attached | undefined

  /** `archive` must have been checked. */
  constructor(archive: NodeArchiveOptions, options: StartOptions & Pick<NodeOptions, 'secret'>) {
    this.#bootstrapCheck = new BootstrapCheck(archive, options)
    this.beforeRestart = (context) => checkRestart(archive, options, context)
    this.#task = { archive, secret: secretOf(options) }
  }

  attach(node: NodeWithMonitoring): void {
    assert(!this.#attached, 'an archiver serves one node')
    const { signal } = this.#stopping
    const context = {
      node: Promise.resolve(node),
      signal,
      report: (event: NodeEvent) => node.emit(event),
    }
    const options = {
      ...context,
      isInline: !node.acceptConnections,
      exitMs: EXIT_MS,
      resourceLimits: RESOURCE_LIMITS,
    }
    const onFailure = (cause: Error): void => {
      const message = `the archiver failed and is restarting: ${cause.message}`
      node.emit({ kind: 'archiveFailed', message })
    }
    const running = keepRunning(
      () => runService(ARCHIVER_SERVICE, this.#task, options),
      signal,
      onFailure,
    )
    void this.#bootstrapCheck.finish(node)
    this.#attached = { node, ended: running.then(() => undefined, toIncomplete) }
    // After a failure of the node there is no drain. The other nodes archive what it has
    // acknowledged, or it does so itself after its restart.
    void node.failed.then(() => this.abort())
  }

  /**
   * Waits until the archive has the commits of the node and those up to `position`, for at most the
   * `closeTimeoutMs` of the archive, and stops the thread. If the archive still lacks any, it reports
   * that as the event `archiveFailed`, and resolves with the error ARCHIVE_INCOMPLETE.
   */
  async close({ drainMs, ...stop }: ServiceStop): Promise<QuorumliteError | undefined> {
    assert(
      this.#attached,
      'after a failed startup, the archiver must be aborted rather than closed',
    )
    const { node, ended } = this.#attached
    const { signal } = this.#stopping
    if (!signal.aborted) await node.endRemoteWrites(drainMs)
    const hasFailed = signal.aborted
    const timeoutMs = this.#task.archive.closeTimeoutMs ?? CLOSE_TIMEOUT_MS
    this.#stopping.abort({ ...stop, drainMs: timeoutMs } satisfies ServiceStop)
    const error = (await ended) ?? (hasFailed ? toIncomplete(await node.failed) : undefined)
    await this.#bootstrapCheck.close()
    if (error) node.emit({ kind: 'archiveFailed', message: `${error.message}. ${error.hint}` })
    return error
  }

  /** Stops the thread without waiting for the archive. */
  async abort(): Promise<void> {
    this.#stopping.abort()
    await Promise.all([this.#attached?.ended, this.#bootstrapCheck.close()])
  }
}

function toIncomplete(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError && cause.code === 'ARCHIVE_INCOMPLETE') return cause
  const message = `the most recent commits may be missing from the archive: ${(cause as Error).message}`
  return new QuorumliteError('ARCHIVE_INCOMPLETE', message, { cause })
}

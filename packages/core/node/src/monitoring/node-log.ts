import type { Clock, Timer } from '@quorumlite/runtime'
import { formatAddress } from '@quorumlite/transport'
import { QuorumliteError, PRODUCT_VERSION } from '@quorumlite/wire'
import { EVENT_LEVELS, type NodeEvent } from '../api/events.ts'
import type { LogFields, Logger, LogLevel } from '../api/logger-types.ts'
import type { NodeHealth, NodeInfo } from '../api/node.ts'

const WINDOW_MS = 10_000
const WINDOW_LINES_MAX = 10

/** The recent events of one kind. */
interface RateWindow {
  count: number
  last: NodeEvent
  readonly timer: Timer
}

/**
 * Writes the start, the stop and the events of a node to the logger of the application. If one kind
 * of event is too frequent, only the first few and the last one of each time window are written, so
 * that the log still ends with the current state. Audit events are never left out.
 */
export class NodeLog {
  readonly #clock: Clock
  readonly #logger: Logger | undefined
  readonly #windows = new Map<string, RateWindow>()
  #nodeId: number | undefined
  #isReady = false
  /** True until the log has a `ready` line for the start, or for the latest wait. */
  #isWaiting = true
  #hasStopped = false

  constructor(clock: Clock, logger: Logger | undefined) {
    this.#clock = clock
    this.#logger = logger
  }

  onStarted({ nodeId, clusterId, addresses }: NodeInfo): void {
    this.#nodeId = nodeId
    const fields = { event: 'started', version: PRODUCT_VERSION, clusterId, addresses }
    const where = addresses.map(formatAddress).join(', ')
    this.#write('info', fields, `node ${nodeId} started on ${where}, version ${fields.version}`)
    this.#reportReady()
  }

  onWaiting(reason: string): void {
    this.#isWaiting = true
    this.#write('warn', { event: 'waiting' }, `waiting: ${reason}`)
  }

  onHealth({ ready }: NodeHealth): void {
    this.#isReady = ready
    this.#reportReady()
  }

  onEvent(event: NodeEvent): void {
    if (!this.#logger) return
    const { kind } = event
    if (kind === 'audit' || this.#hasStopped) return this.#writeEvent(event)
    let window = this.#windows.get(kind)
    if (!window) {
      const timer = this.#clock.setTimer(WINDOW_MS, () => this.#endWindow(kind))
      this.#windows.set(kind, (window = { count: 0, last: event, timer }))
    }
    window.last = event
    if (++window.count <= WINDOW_LINES_MAX) this.#writeEvent(event)
  }

  /** Logs that the node has failed, or could not start. */
  onFailed(cause: Error): void {
    const { code, hint } = cause instanceof QuorumliteError ? cause : {}
    if (code === 'ABORTED' && this.#nodeId === undefined) return this.onStopped()
    this.#endWindows()
    const what = this.#nodeId === undefined ? 'could not start' : 'has failed'
    this.#write('error', { event: 'failed', code, hint }, `the node ${what}: ${cause.message}`)
  }

  onStopped(): void {
    if (this.#hasStopped) return
    this.#hasStopped = true
    this.#endWindows()
    this.#write('info', { event: 'stopped' }, 'the node has stopped')
  }

  #reportReady(): void {
    if (!this.#isReady || !this.#isWaiting || this.#nodeId === undefined) return
    this.#isWaiting = false
    this.#write('info', { event: 'ready' }, 'the node is ready')
  }

  #endWindows(): void {
    for (const kind of this.#windows.keys()) this.#endWindow(kind)
  }

  #endWindow(kind: string): void {
    const { count, last, timer } = this.#windows.get(kind)!
    this.#windows.delete(kind)
    timer.cancel()
    if (count > WINDOW_LINES_MAX) this.#writeEvent(last, count - WINDOW_LINES_MAX - 1)
  }

  #writeEvent({ kind, message, ...facts }: NodeEvent, suppressed = 0): void {
    const fields = { event: kind, ...facts, ...(suppressed > 0 && { suppressed }) }
    const note =
      suppressed > 0
        ? ` (${suppressed} similar ${suppressed === 1 ? 'line' : 'lines'} suppressed)`
        : ''
    this.#write(EVENT_LEVELS[kind], fields, message + note)
  }

  #write(level: LogLevel, fields: LogFields, message: string): void {
    const logger = this.#logger
    if (!logger) return
    // Messages quote names that clients have chosen, which must not forge lines or control a
    // terminal.
    const line = message.replaceAll(/\p{Cc}+/gu, ' ')
    const node = this.#nodeId
    const args =
      'log' in logger
        ? [`quorumlite${node ? `[${node}]` : ''} ${level}: ${line}`]
        : [{ ...(node && { node }), ...fields }, line]
    const call = async (): Promise<unknown> => Reflect.apply(logger[level], logger, args)
    // There is no other place to report a broken logger, and the node works without it.
    call().catch(() => undefined)
  }
}

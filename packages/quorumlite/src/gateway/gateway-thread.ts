// The host's side of the gateway's thread. Requests never pass through the host thread: the gateway
// has its own sockets, and its own way to the replica worker. So no client can delay the
// application, and a synchronous client in the application gets its answer.

import { MessageChannel, Worker } from 'node:worker_threads'
import { forwarding } from '@quorumlite/client/internal'
import type { GatewayArchive, GatewayLogger, GatewayServer } from '@quorumlite/http'
import type { Node } from '@quorumlite/node'
import { backoffMs, systemClock, type Timer, workerEntry } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ArchiveOptions } from '../archive/archive-options.ts'
import { answerCalls, fromSentError, readCredentials } from '../host-calls.ts'
import { connectToAll } from '../connect-to-all.ts'
import { besideNode } from './beside-node.ts'
import type {
  Attachment,
  GatewayCommand,
  GatewayReport,
  GatewayThreadData,
  HostCall,
  ThreadOptions,
} from './gateway-messages.ts'

const DRAIN_MS = 5000
/**
 * After the requests have drained, the gateway's clients (one for each token) take up to this long
 * to close.
 */
const CLOSE_MS = 8000
/** The pause before a new thread starts. It doubles each time that a thread fails to listen. */
const RESTART_BACKOFF = { firstMs: 100, maxMs: 5000 }
/**
 * The part of the thread's heap limit for its code, and for what the memory budget does not count:
 * the client of each token.
 */
const HEAP_BASE_MIB = 128
/** The gateway's memory budget counts estimates, so the heap limit allows this multiple of it. */
const HEAP_PER_BUDGET = 1.5
const YOUNG_GENERATION_MIB = 24

export interface GatewayThreadOptions {
  readonly options: ThreadOptions
  /** The gateway's memory budget: its limit `memoryBytesMax`. */
  readonly budgetBytes: number
  /** The gateway's own option `archive`. Without it, `nodeArchive` is used. */
  readonly ownArchive: GatewayArchive | undefined
  readonly nodeArchive: ArchiveOptions | undefined
  readonly logger: GatewayLogger | undefined
}

/** A gateway in a thread of its own, which is started again on the same port whenever it ends. */
export class GatewayThread implements GatewayServer {
  url = ''
  readonly #settings: GatewayThreadOptions
  #listen: string
  #node: Node | undefined
  #hasNodeFailed = false
  #worker: Worker | undefined
  /** Resolves when `#worker` has ended. */
  #exited: Promise<unknown> = Promise.resolve()
  #onAttached: (() => void) | undefined
  #restart: Timer | undefined
  #closing: Promise<void> | undefined

  /** @throws as `serveGateway` */
  static async start(settings: GatewayThreadOptions): Promise<GatewayThread> {
    const thread = new GatewayThread(settings)
    await thread.#start()
    return thread
  }

  private constructor(settings: GatewayThreadOptions) {
    this.#settings = settings
    this.#listen = settings.options.listen
  }

  /** Resolves when requests reach the node. */
  async attach(node: Node): Promise<void> {
    this.#node = node
    void node.failed.then(() => {
      this.#hasNodeFailed = true
      this.#send({ kind: 'nodeFailed' })
    })
    const attachment = this.#toAttachment(node)
    const attached = new Promise<void>((resolve) => (this.#onAttached = resolve))
    const command: GatewayCommand = { kind: 'attach', ...attachment }
    this.#worker?.postMessage(command, [attachment.connector])
    await Promise.race([attached, this.#exited])
  }

  close({ drainMs = DRAIN_MS }: { readonly drainMs?: number } = {}): Promise<void> {
    return (this.#closing ??= this.#close(drainMs))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(drainMs: number): Promise<void> {
    this.#restart?.cancel()
    this.#send({ kind: 'close', drainMs })
    const timer = systemClock.setTimer(drainMs + CLOSE_MS, () => void this.#worker?.terminate())
    await this.#exited
    timer.cancel()
  }

  /**
   * Starts the thread, and resolves when it listens. If it fails to, this rejects after the thread
   * has ended.
   */
  #start(): Promise<void> {
    const worker = (this.#worker = this.#createWorker())
    if (this.#hasNodeFailed) this.#send({ kind: 'nodeFailed' })
    let isListening = false
    let failure: Error | undefined
    return new Promise((resolve, reject) => {
      worker.on('error', (error: Error) => (failure ??= error))
      worker.on('message', (report: GatewayReport) => {
        if (report.kind === 'listening') {
          isListening = true
          this.url = report.url
          this.#listen = this.#listen.replace(/\d+$/, report.url.split(':').at(-1)!)
          resolve()
        } else if (report.kind === 'notListening') failure = fromSentError(report.error)
        else if (report.kind === 'attached') this.#onAttached?.()
        else this.#settings.logger?.[report.level](report.fields, report.message)
      })
      this.#exited = new Promise<number>((onExit) => worker.once('exit', onExit)).then((code) => {
        this.#worker = undefined
        const cause = failure ?? new Error(`its exit code is ${code}`)
        if (isListening) this.#restartAfter(cause, 1)
        else reject(cause instanceof QuorumliteError ? cause : notStarted(cause))
      })
    })
  }

  #restartAfter(err: Error, failures: number): void {
    if (this.#closing) return
    this.#settings.logger?.error({ err }, 'the thread of the gateway has ended, and starts again')
    this.#restart = systemClock.setTimer(backoffMs(failures, RESTART_BACKOFF), () => {
      // The async wrapper also catches an error that the creation of the thread throws
      // synchronously.
      void (async () => this.#start())().catch((cause: Error) =>
        this.#restartAfter(cause, failures + 1),
      )
    })
  }

  #createWorker(): Worker {
    const { options, budgetBytes, ownArchive, nodeArchive } = this.#settings
    const asksForCredentials = typeof nodeArchive?.credentials === 'function'
    const archive = asksForCredentials ? { ...nodeArchive, credentials: undefined } : nodeArchive
    const attachment = this.#node && this.#toAttachment(this.#node)
    const calls = answerCalls<HostCall>((call, signal) => this.#run(call, signal))
    const workerData: GatewayThreadData = {
      options: { ...options, listen: this.#listen },
      archive: ownArchive ? 'host' : archive,
      asksForCredentials,
      attachment,
      calls,
    }
    // Workers run built files, also if a test runs this file from its source.
    const entry = new URL('../../dist/gateway/gateway-thread-entry.js', import.meta.url)
    // The worker must not inherit the Node.js condition with which such a test resolves packages to
    // their sources.
    const isSource = import.meta.url.endsWith('.ts')
    return new Worker(workerEntry(entry), {
      workerData,
      transferList: attachment ? [calls, attachment.connector] : [calls],
      resourceLimits: {
        maxOldGenerationSizeMb:
          HEAP_BASE_MIB + Math.ceil((HEAP_PER_BUDGET * budgetBytes) / 2 ** 20),
        maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB,
      },
      ...(isSource && { execArgv: [] }),
    })
  }

  #toAttachment(node: Node): Attachment {
    const { port1, port2: connector } = new MessageChannel()
    node.acceptConnections!(port1)
    return { info: node.info, connector }
  }

  #send(command: GatewayCommand): void {
    this.#worker?.postMessage(command)
  }

  async #run(call: HostCall, signal: AbortSignal): Promise<unknown> {
    const { ownArchive, nodeArchive } = this.#settings
    if (call.kind === 'credentials')
      return readCredentials(nodeArchive!.credentials as Parameters<typeof readCredentials>[0])
    if (call.kind === 'list') return ownArchive!.list({ ...call.options, signal })
    // The gateway's client cannot be passed between threads, so the restore gets a new client with
    // the same token.
    const { addresses, createTransport } = besideNode(() => this.#node)
    const transport = await createTransport()
    try {
      const { token, ip } = call.requester
      await using client = await connectToAll({ addresses: addresses(), token, transport })
      const { timeMs } = await ownArchive!.restoreInto(forwarding(client, ip), call.name, {
        ...call.options,
        signal,
      })
      return { timeMs }
    } finally {
      await transport.close()
    }
  }
}

function notStarted(cause: Error): QuorumliteError {
  const message = `the thread of the gateway has not started: ${cause.message}`
  const hint = 'If the service is bundled, keep the package quorumlite outside of the bundle.'
  return new QuorumliteError('LISTEN_FAILED', message, { cause, hint })
}

// The application's side of the thread that runs its node and all sockets. That thread does not keep
// the process alive, and it can stop the node in order while `process.exit()` blocks this one.

import { once } from 'node:events'
import { isMainThread, MessageChannel, type Worker } from 'node:worker_threads'
import type { Client, Database } from '@quorumlite/client'
import { connectEmbedded } from '@quorumlite/client/internal'
import type { LocalAccess, LocalAccessKey, NodeHealth } from '@quorumlite/node'
import { openPortChannel } from '@quorumlite/node/thread-channel'
import { type Clock, onAbort, startWorker, systemClock, withResolvers } from '@quorumlite/runtime'
import type { Channel, OpenOptions } from '@quorumlite/transport'
import { failureToError, QuorumliteError } from '@quorumlite/wire'
import { dialTransactionThread } from '../transaction-thread/thread-socket.ts'
import { WriterClient } from '../transaction-thread/writer-client.ts'
import { printLine } from './local-file.ts'
import type {
  ApplicationMessage,
  DialAnswer,
  NodeMessage,
  NodeThreadData,
  Opened,
} from './thread-messages.ts'

/** A file has no outages, so applications seldom retry. Their calls wait this long for a majority. */
const TIMEOUT_MS = 30_000
/** The longest wait for the stop of the node, which has shorter limits of its own. */
const STOP_MS = 120_000
const SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']

/** The timers of the driver must not keep the process alive. `holdWhile` does that for its calls. */
const backgroundClock: Clock = {
  ...systemClock,
  setTimer(delayMs, callback) {
    const timeout = setTimeout(callback, Math.min(delayMs, 2 ** 31 - 1)).unref()
    return { cancel: () => clearTimeout(timeout) }
  },
}

export class NodeThread {
  readonly #worker: Worker
  readonly #hasEnded = new Int32Array(new SharedArrayBuffer(4))
  readonly #opened = withResolvers<Opened>()
  #health: NodeHealth = { live: true, ready: false, leader: false, reason: 'the node is starting' }
  /** Undefined while another process runs the node. */
  #reader: LocalAccess['reader'] | undefined
  #attaching: Promise<void> | undefined
  #client: Client | undefined
  #holdCount = 0

  constructor(path: string) {
    const workerData: NodeThreadData = { path, hasEnded: this.#hasEnded }
    this.#worker = startWorker(new URL('../../lib/node-thread-entry.js', import.meta.url), {
      workerData,
    })
    this.#worker.on('message', (message: NodeMessage) => this.#receive(message))
    this.#worker.on('error', (error: Error) => printLine(error.stack ?? error.message))
    this.#worker.on('exit', () => {
      Atomics.store(this.#hasEnded, 0, 1)
      endProcess()
    })
    this.#worker.unref()
    process.on('exit', () => this.#stop())
    if (isMainThread) stopBeforeSignals(() => this.#stop())
  }

  /** Resolves when the file has been taken over, and with `needsTurn` when this process may boot. */
  async open(needsTurn: boolean): Promise<{ database: Database; functions: Set<string> }> {
    this.#send({ kind: 'open', needsTurn })
    const { nodeId, peerId, addresses, dataDir, secret, functions } = await this.#opened.promise
    await this.#attaching
    const currentReader = (): LocalAccess['reader'] | undefined => this.#reader
    const transport = {
      peerId,
      inProcessNodeId: nodeId,
      get isGuest() {
        return !currentReader()
      },
      open: (address: string, _: string, options?: OpenOptions) => this.#dial(address, options),
      close: () => Promise.resolve(),
    }
    const dialThread = () => dialTransactionThread(dataDir, secret, backgroundClock)
    const embedded = {
      nodeId,
      transactionThread: new WriterClient(dialThread, backgroundClock),
      health: () => this.#health,
      get reader() {
        return (
          currentReader() ?? {
            timelineId: undefined,
            query: () => 'node_unavailable' as const,
            countPath: () => undefined,
          }
        )
      },
    }
    const options = { clock: backgroundClock, timeoutMs: TIMEOUT_MS, waitForMajority: true }
    this.#client = await connectEmbedded({ ...options, addresses, secret, transport }, embedded)
    return { database: this.#client, functions: new Set(functions) }
  }

  endTurn(): void {
    this.#send({ kind: 'endTurn' })
  }

  /** Keeps the process alive until `work` has settled, as a pending call of a native driver does. */
  holdWhile<T>(work: Promise<T>): Promise<T> {
    if (this.#holdCount++ === 0) this.#worker.ref()
    const release = (): void => void (--this.#holdCount === 0 && this.#worker.unref())
    work.then(release, release)
    return work
  }

  #send(message: ApplicationMessage): void {
    this.#worker.postMessage(
      message,
      message.kind === 'dial' ? [message.port, message.answers] : [],
    )
  }

  #receive(message: NodeMessage): void {
    if (message.kind === 'opened') this.#opened.resolve(message)
    else if (message.kind === 'health') this.#health = message.health
    else if (message.kind === 'access') this.#attaching = this.#attach(message.key)
    else endProcess()
  }

  async #attach(key: LocalAccessKey): Promise<void> {
    const { openLocalAccess } = await import('@quorumlite/node')
    // Without shared memory, all queries go to the node.
    this.#reader = (await openLocalAccess(key, backgroundClock).catch(() => undefined))?.reader
  }

  async #dial(address: string, { anyPeer = false, signal }: OpenOptions = {}): Promise<Channel> {
    const [frames, answers] = [new MessageChannel(), new MessageChannel()]
    this.#send({ kind: 'dial', address, anyPeer, port: frames.port2, answers: answers.port2 })
    const aborted = withResolvers<never>()
    using _listener = onAbort(signal, () =>
      aborted.reject(new QuorumliteError('ABORTED', 'the dial was aborted')),
    )
    try {
      const answered = once(answers.port1, 'message') as Promise<[DialAnswer]>
      answers.port1.unref()
      const [answer] = await Promise.race([answered, aborted.promise])
      if ('failure' in answer) throw failureToError(answer.failure)
      const channel = openPortChannel(frames.port1, answer.remotePeer)
      frames.port1.unref()
      return channel
    } catch (error) {
      frames.port1.close()
      throw error
    } finally {
      answers.port1.close()
    }
  }

  /** Blocks until the node has handed over its vote and its leadership, and has stopped. */
  #stop(): void {
    this.#send({ kind: 'stop', position: this.#client?.position })
    Atomics.wait(this.#hasEnded, 0, 0, STOP_MS)
    if (Atomics.load(this.#hasEnded, 0) > 1) process.exitCode ||= 1
  }
}

/** In a worker thread of the application, `process.exit` would end only that thread. */
export function endProcess(): never {
  if (!isMainThread) process.kill(process.pid, 'SIGTERM')
  process.exit(1)
}

/**
 * Calls `stop` before a signal ends the process: if the application has no listener for it, or has
 * removed its listeners and sends the signal to itself again.
 */
function stopBeforeSignals(stop: () => void): void {
  const kill = process.kill.bind(process)
  process.kill = (pid, signal = 'SIGTERM') => {
    const name = SIGNALS.find((each) => each === signal)
    if (pid === process.pid && name && process.listenerCount(name) === 0) stop()
    return kill(pid, signal)
  }
  // The listener comes first and removes itself, because libraries such as signal-exit count listeners.
  for (const name of SIGNALS)
    process.prependOnceListener(
      name,
      () => process.listenerCount(name) || process.kill(process.pid, name),
    )
}

// The host's side of a service: it starts its thread, restarts it, and ends it.

import assert from 'node:assert'
import { MessageChannel, type ResourceLimits, type Worker } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import type { Node } from '@quorumlite/node'
import {
  backoffMs,
  onAbort,
  sleep,
  startWorker,
  systemClock,
  ThreadCalls,
  type Timer,
} from '@quorumlite/runtime'
import { type ServiceContext, type ServiceTask, stopOf } from './service.ts'
import {
  type HostFunctions,
  SERVICE_ERRORS,
  type ServiceFunctions,
  type ServiceThreadData,
} from './service-calls.ts'
import { type ServiceName, type ServiceReports, SERVICES, type ServiceTasks } from './services.ts'

export interface RunServiceOptions<Report> extends ServiceContext<Report, Node> {
  /** Set beside a node with `threads: 'inline'`. The service then runs in the calling thread, too. */
  readonly isInline: boolean
  /** After its time for the drain, the thread gets this much to end. Then it is terminated. */
  readonly exitMs: number
  readonly resourceLimits?: ResourceLimits
}

type ServiceCalls<Report> = ThreadCalls<ServiceFunctions, HostFunctions<Report>>

const RESTART_BACKOFF = { firstMs: 100, maxMs: 5_000 }

/**
 * Runs a service once, in a thread of its own. That thread reaches the replica worker directly. So
 * a service takes no time from the application, and a busy application does not delay it.
 *
 * @throws the error of the service, or of a thread that has ended in another way
 */
export async function runService<Name extends ServiceName>(
  name: Name,
  task: ServiceTasks[Name],
  options: RunServiceOptions<ServiceReports[Name]>,
): Promise<void> {
  if (options.isInline) return (await SERVICES[name]())(task, options)
  const { signal, exitMs } = options
  const worker = startThread(name, task, options.resourceLimits)
  let outcome: { readonly error: Error | undefined } | undefined
  let timer: Timer | undefined
  worker.on('error', (error: Error) => (outcome ??= { error }))
  const functions: HostFunctions<ServiceReports[Name]> = {
    provideCredentials: () => provideCredentials(task),
    onReport: (report) => options.report(report),
    onEnded: (error) => (outcome = { error: error && SERVICE_ERRORS.decode(error) }),
  }
  // This end only notifies, so it has no calls to reject when the thread ends.
  const calls: ServiceCalls<ServiceReports[Name]> = new ThreadCalls(
    worker,
    functions,
    SERVICE_ERRORS,
  )
  const thread: { calls?: typeof calls } = { calls }
  void connectThread(options.node, thread)
  using _listener = onAbort(signal, () => {
    const stop = stopOf(signal)
    calls.notify('stop', stop)
    timer = systemClock.setTimer(stop.drainMs + exitMs, () => {
      outcome ??= { error: new Error('its thread did not finish in time') }
      void worker.terminate()
    })
  })
  const code = await new Promise<number>((resolve) => worker.once('exit', resolve))
  timer?.cancel()
  delete thread.calls
  if (!outcome) throw new Error(`the exit code of its thread is ${code}`)
  if (outcome.error) throw outcome.error
}

/**
 * Calls `run` again after each failure, with growing pauses. If `signal` aborts during a pause,
 * `run` is called once more, so that it can finish its work.
 *
 * @param onFailure is told of each failure before the abort. It may throw to give up
 * @throws the failure of `run` after the abort
 */
export async function keepRunning(
  run: () => Promise<void>,
  signal: AbortSignal,
  onFailure: (cause: Error) => void,
): Promise<void> {
  for (let failures = 1; ; failures++) {
    const beganMs = systemClock.nowMs()
    try {
      return await run()
    } catch (cause) {
      if (signal.aborted) throw cause
      onFailure(cause as Error)
    }
    if (systemClock.nowMs() - beganMs > RESTART_BACKOFF.maxMs) failures = 1
    await sleep(systemClock, backoffMs(failures, RESTART_BACKOFF), signal)
  }
}

/**
 * Tells a thread of the start and of the failure of its node. This waits as long as the node lives,
 * so it must not keep a thread in memory that has ended: `thread` then loses its `calls`.
 */
async function connectThread<Report>(
  starting: Promise<Node>,
  thread: { readonly calls?: ServiceCalls<Report> },
): Promise<void> {
  const node = await starting
  if (!thread.calls) return
  const { port1, port2: connector } = new MessageChannel()
  assert(node.acceptConnections !== undefined, 'the services of an inline node have no threads')
  node.acceptConnections(port1)
  thread.calls.notifyWithPorts([connector], 'onNodeStarted', node.info, connector)
  await node.failed
  thread.calls?.notify('onNodeFailed')
}

function startThread(name: ServiceName, task: ServiceTask, limits?: ResourceLimits): Worker {
  const { archive } = task
  const asksForCredentials = typeof archive?.credentials === 'function'
  const workerData: ServiceThreadData = {
    name,
    task: asksForCredentials ? { ...task, archive: { ...archive, credentials: undefined } } : task,
    asksForCredentials,
  }
  // Workers run built files, also if a test runs this file from its source.
  const entry = new URL('../../lib/service-thread-entry.js', import.meta.url)
  return startWorker(entry, { workerData, ...(limits && { resourceLimits: limits }) })
}

async function provideCredentials({ archive }: ServiceTask): Promise<S3Credentials> {
  const provide = archive?.credentials
  assert(typeof provide === 'function', 'the thread has all other credentials in its task')
  // Other fields of the application's result may not be sendable.
  const { accessKeyId, secretAccessKey, sessionToken } = await provide()
  return { accessKeyId, secretAccessKey, sessionToken }
}

// Entry point of the thread that runs the node of an application. Started by node-thread.ts. It also
// takes the file over, watches it, and holds the turn to boot, which a busy application would lose.

import { parentPort, workerData } from 'node:worker_threads'
import {
  importFunctions,
  inspectFunctions,
  type LocalAccessKey,
  resolveStopOptions,
} from '@quorumlite/node'
import { openPortChannel } from '@quorumlite/node/thread-channel'
import { settlesWithin, sleep, systemClock, whenAborted, withResolvers } from '@quorumlite/runtime'
import { type Channel, CLIENT_PROTOCOL, createIdentity } from '@quorumlite/transport'
import { errorToFailure, type LogPosition, QuorumliteError } from '@quorumlite/wire'
import { optionsOfEnvironment } from '../cli/commands/node/start.ts'
import { connectToNode } from '../open-embedded.ts'
import { InProcessTransport, knownAddresses } from '../process/in-process-transport.ts'
import { MachineNode } from '../process/machine-node.ts'
import { secretOf } from '../process/service.ts'
import { Coordination } from './coordination.ts'
import { GUIDE, printLine } from './local-file.ts'
import { readLocalFile, takeOver, watchLocalFile } from './takeover.ts'
import type {
  ApplicationMessage,
  DialAnswer,
  NodeMessage,
  NodeThreadData,
} from './thread-messages.ts'

/** The application has one database, so a long statement in a transaction delays no other. */
const STATEMENT_TIME_LIMIT_MS = 30_000
/** A server that opens its file only for a request says after this time that it has none. */
const OPENING_MS = 15_000
const HEALTH_POLL_MS = 100
/** After a takeover has failed, the node stays for this long, so that the others can read the reason too. */
const LINGER_MS = 2_000

const { path, hasEnded } = workerData as NodeThreadData
const application = parentPort!
const stopping = new AbortController()
const { signal } = stopping
const requested = withResolvers<boolean>()
const booted = withResolvers<void>()
const streams = new Set<Channel>()
let transport: InProcessTransport | undefined
let lastWrite: LogPosition | undefined
let hasFailed = false

process.on('exit', (code) => {
  Atomics.store(hasEnded, 0, code === 0 && !hasFailed ? 1 : 2)
  Atomics.notify(hasEnded, 0)
})
application.on('message', (message: ApplicationMessage) => {
  if (message.kind === 'open') requested.resolve(message.needsTurn)
  else if (message.kind === 'endTurn') booted.resolve()
  else if (message.kind === 'dial') void dial(message)
  else {
    lastWrite = message.position
    stopping.abort()
  }
})
await run().catch(fail)
await whenAborted(signal)
// In a worker this ends only the thread.
process.exit()

async function run(): Promise<void> {
  const { open, stop } = optionsOfEnvironment(printLine)
  if (open.fleet) throw new QuorumliteError('INVALID_ARGUMENT', 'one file needs no fleet')
  const limits = { statementTimeLimitMs: STATEMENT_TIME_LIMIT_MS, ...open.limits }
  const options = { ...open, limits, signal }
  const report = (text: string): void => void open.logger.info({ event: 'application' }, text)
  const local = await readLocalFile(path)
  const watching = watchLocalFile(local, signal).catch((cause: unknown) => fail(cause, true))
  const node = await MachineNode.open(options, undefined, share)
  void node.failed.then(fail)
  transport = new InProcessTransport(node, await createIdentity())
  const ql = await connectToNode(node, transport, options, signal).catch(async (cause: unknown) => {
    await node.abort()
    throw cause
  })
  const serve = async (): Promise<void> => {
    void reportHealth(node)
    const coordination = new Coordination(ql, report, signal)
    // QUORUMLITE_FILE may be misspelled. The others must not begin without the data of this instance.
    if (!local.hash) await settlesWithin(systemClock, OPENING_MS, requested.promise, signal)
    await takeOver(local, coordination).catch(async (cause: unknown) => {
      await sleep(systemClock, LINGER_MS, signal)
      throw cause
    })
    const module = open.functions === undefined ? undefined : await inspectFunctions(open.functions)
    const functions = (await importFunctions(module)).map(({ name }) => name.toLowerCase())
    const admit = (): void => {
      const { nodeId, clusterId } = node.info
      report(
        `${path} is replicated: it is the database 'main' of cluster ${clusterId}, in which this is node ${nodeId}`,
      )
      const [addresses, secret] = [knownAddresses(node.info), secretOf(options)]
      send({
        kind: 'opened',
        nodeId,
        peerId: transport!.peerId,
        addresses,
        dataDir: options.dataDir,
        secret,
        functions,
      })
    }
    if (!(await requested.promise)) return admit()
    await coordination.inTurn(async () => {
      admit()
      await Promise.race([booted.promise, whenAborted(signal)])
    })
  }
  serve().catch(fail)
  await Promise.all([whenAborted(signal), watching])
  // The leader then rolls back what the application has left open.
  for (const stream of streams) stream.abort(new Error('the application has ended'))
  const close = ql.client.close.bind(ql.client)
  const leave = stop.leave && !hasFailed && !node.isGuest
  const stopped = node.stop(resolveStopOptions({ ...stop, leave }), { close, position: lastWrite })
  await stopped.catch((cause: unknown) => fail(cause, true))
}

/** Prints the reason, and ends the application. A stop causes errors of its own, which do not count. */
function fail(cause: unknown, alsoWhileStopping = false): void {
  if (hasFailed || (signal.aborted && !alsoWhileStopping)) return
  hasFailed = true
  const { message, code, hint } = cause as Partial<QuorumliteError>
  const isTyped = cause instanceof QuorumliteError
  printLine(`${message}${isTyped ? ` (${code})\n  ${hint}` : ''}\n  See ${GUIDE}`)
  send({ kind: 'fatal' })
}

function send(message: NodeMessage): void {
  application.postMessage(message)
}

function share(key: LocalAccessKey): void {
  const ports = key.tallyPort ? [key.port, key.tallyPort] : [key.port]
  application.postMessage({ kind: 'access', key } satisfies NodeMessage, ports)
}

async function reportHealth(node: MachineNode): Promise<void> {
  for (let last = ''; !signal.aborted; await sleep(systemClock, HEALTH_POLL_MS, signal)) {
    const health = node.health()
    const state = `${health.ready} ${health.leader} ${health.role}`
    if (state !== last) send({ kind: 'health', health })
    last = state
  }
}

async function dial({ address, anyPeer, port, answers }: ApplicationMessage & { kind: 'dial' }) {
  const answer = (it: DialAnswer): void => answers.postMessage(it)
  const near = openPortChannel(port, transport!.peerId)
  try {
    const far = await transport!.open(address, CLIENT_PROTOCOL, { anyPeer, signal })
    streams.add(far)
    void far.closed.then(() => streams.delete(far))
    answer({ remotePeer: far.remotePeer })
    forward(near, far)
    forward(far, near)
  } catch (error) {
    answer({ failure: errorToFailure(error) })
  }
}

function forward(from: Channel, to: Channel): void {
  from.onFrame((frame) => {
    if (to.send(frame)) return
    from.pause()
    to.drained().then(
      () => from.resume(),
      () => undefined,
    )
  })
  void from.closed.then((cause) => (cause ? to.abort(cause) : to.close()))
}

// Entry point of the thread of the gateway. Started by gateway-thread.ts.

import { parentPort, workerData } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import { type GatewayArchive, requesterOf, serveGateway } from '@quorumlite/http'
import { connectThrough } from '@quorumlite/node/thread-channel'
import { holdMessages, startBufferCollector, systemClock } from '@quorumlite/runtime'
import { toGatewayArchive } from '../archive/gateway-archive.ts'
import { hostCaller, toSentError } from '../host-calls.ts'
import type { LocalNode } from '../in-process-transport.ts'
import { besideNode } from './beside-node.ts'
import { toGatewayLogger } from './gateway-logger.ts'
import type {
  Attachment,
  GatewayCommand,
  GatewayReport,
  GatewayThreadData,
  HostCall,
} from './gateway-messages.ts'

/**
 * The log is rate-limited, because clients can cause errors, and each line takes time of the host
 * thread.
 */
const LOG_LINES_PER_SECOND = 10

const { options, archive, asksForCredentials, attachment, calls } = workerData as GatewayThreadData
const host = parentPort!
const listen = holdMessages<GatewayCommand>(host)
const report = (message: GatewayReport): void => host.postMessage(message)
const callHost = hostCaller<HostCall>(calls)
let onNodeFailed: (cause: Error) => void = () => undefined
const failed = new Promise<Error>((resolve) => (onNodeFailed = resolve))
let node = attachment && toNode(attachment)
let logged = { second: 0, lines: 0 }

function toNode({ info, connector }: Attachment): LocalNode {
  return { info, failed, connect: (peerId) => connectThrough(connector, peerId, info.peerId) }
}

function openArchive(): GatewayArchive | undefined {
  if (archive !== 'host') {
    const ask = (): Promise<S3Credentials> => callHost({ kind: 'credentials' })
    return (
      archive && toGatewayArchive(asksForCredentials ? { ...archive, credentials: ask } : archive)
    )
  }
  return {
    list: ({ signal, ...rest }) => callHost({ kind: 'list', options: rest }, signal),
    restoreInto: (client, name, { signal, ...rest }) =>
      callHost(
        { kind: 'restoreInto', requester: requesterOf(client), name, options: rest },
        signal,
      ),
  }
}

function logAt(level: 'info' | 'error') {
  return (fields: object, message: string): void => {
    const second = Math.floor(systemClock.nowMs() / 1000)
    if (second !== logged.second) logged = { second, lines: 0 }
    if (++logged.lines <= LOG_LINES_PER_SECOND) report({ kind: 'log', level, fields, message })
  }
}

// The thread's heap limit does not cover buffers. The gateway's memory budget bounds the buffers in
// use, and this collector frees the unused ones.
startBufferCollector(systemClock)
try {
  const server = await serveGateway({
    ...options,
    ...besideNode(() => node),
    archive: openArchive(),
    logger: toGatewayLogger({ info: logAt('info'), error: logAt('error') }),
  })
  listen((command) => {
    if (command.kind === 'attach') {
      node = toNode(command)
      report({ kind: 'attached' })
    } else if (command.kind === 'nodeFailed') onNodeFailed(new Error('the node has failed'))
    // In a worker, `exit` ends only the thread.
    else void server.close(command).then(() => process.exit())
  })
  report({ kind: 'listening', url: server.url })
} catch (error) {
  report({ kind: 'notListening', error: toSentError(error) })
  process.exit()
}

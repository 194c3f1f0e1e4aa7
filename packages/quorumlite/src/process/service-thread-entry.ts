// Entry point of the thread of a service. Started by run-service.ts.

import { once } from 'node:events'
import { MessageChannel, parentPort, workerData } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import { connectThrough } from '@quorumlite/node/thread-channel'
import { withResolvers } from '@quorumlite/runtime'
import type { LocalNode } from './in-process-transport.ts'
import type { Service, ServiceTask } from './service.ts'
import {
  type CredentialsAnswer,
  fromSentError,
  type HostMessage,
  type ServiceThreadData,
  type ThreadMessage,
  toSentError,
} from './service-messages.ts'
import { SERVICES } from './services.ts'

const { name, task, asksForCredentials } = workerData as ServiceThreadData
const host = parentPort!
const stopping = new AbortController()
const node = withResolvers<LocalNode>()
const failed = withResolvers<Error>()

host.on('message', (message: HostMessage) => {
  if (message.kind === 'stop') return stopping.abort(message.stop)
  if (message.kind === 'nodeFailed') return failed.resolve(new Error('the node has failed'))
  const { info, connector } = message
  const connect: LocalNode['connect'] = (peerId) => connectThrough(connector, peerId, info.peerId)
  node.resolve({ info, connect, failed: failed.promise })
})

async function askForCredentials(): Promise<S3Credentials> {
  const { port1: answers, port2: port } = new MessageChannel()
  host.postMessage({ kind: 'credentials', port } satisfies ThreadMessage, [port])
  const [answer] = (await once(answers, 'message')) as [CredentialsAnswer]
  answers.close()
  if ('error' in answer) throw fromSentError(answer.error)
  return answer.value
}

const service = (await SERVICES[name]()) as Service<ServiceTask, unknown>
const archive = asksForCredentials && { ...task.archive!, credentials: askForCredentials }
const error = await service(archive ? { ...task, archive } : task, {
  node: node.promise,
  signal: stopping.signal,
  report: (report) => host.postMessage({ kind: 'report', report } satisfies ThreadMessage),
}).then(() => undefined, toSentError)
host.postMessage({ kind: 'ended', error } satisfies ThreadMessage)
// In a worker this ends only the thread, also if a socket is still open.
process.exit()

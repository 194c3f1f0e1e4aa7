// Entry point of the thread of the archiver. Started by node-archiver.ts.

import { MessageChannel, parentPort, workerData } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import { openPortChannel } from '@quorumlite/node/thread-channel'
import { errorToFailure } from '@quorumlite/wire'
import type { LocalNode } from '../local-transport.ts'
import type { ArchiverCommand, ArchiverRequest, ArchiverThreadData } from './archiver-messages.ts'
import { runLeaderArchiver } from './leader-archiver.ts'

const { info, secret, archive, asksForCredentials } = workerData as ArchiverThreadData
const host = parentPort!
const stop = new AbortController()
const waiting = new Map<number, (answer: Exclude<ArchiverCommand, { kind: 'stop' }>) => void>()
let nextId = 1

host.on('message', (command: ArchiverCommand) => {
  if (command.kind === 'stop') return stop.abort(command.value)
  waiting.get(command.id)?.(command)
  waiting.delete(command.id)
})

function askForCredentials(): Promise<S3Credentials> {
  const id = nextId++
  host.postMessage({ kind: 'credentials', id } satisfies ArchiverRequest)
  return new Promise((resolve, reject) => {
    waiting.set(id, (it) => ('value' in it ? resolve(it.value) : reject(new Error(it.message))))
  })
}

const node: LocalNode = {
  info,
  // This never resolves, because the host thread stops the archiver's thread when the node fails.
  failed: new Promise(() => undefined),
  connect(peerId) {
    const { port1, port2: port } = new MessageChannel()
    host.postMessage({ kind: 'connect', peerId, port } satisfies ArchiverRequest, [port])
    return openPortChannel(port1, info.peerId)
  },
}

const credentials = asksForCredentials ? askForCredentials : archive.credentials
const task = { node, secret, archive: { ...archive, credentials }, signal: stop.signal }
const failure = await runLeaderArchiver(task).then(() => undefined, errorToFailure)
host.postMessage({ kind: 'ended', failure } satisfies ArchiverRequest)
// In a worker this ends only the thread, also if a socket of the store is still open.
process.exit()

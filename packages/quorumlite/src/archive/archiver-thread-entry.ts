// Entry point of the thread of the archiver. Started by start-node-archiver.ts.

import { MessageChannel, parentPort, workerData } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import { openPortChannel } from '@quorumlite/node/thread-channel'
import { errorToFailure } from '@quorumlite/wire'
import { hostCaller } from '../host-calls.ts'
import type { LocalNode } from '../in-process-transport.ts'
import type { ArchiverRequest, ArchiverThreadData } from './archiver-messages.ts'
import { type ArchiverStop, runLeaderArchiver } from './leader-archiver.ts'

const { info, secret, archive, credentialsPort } = workerData as ArchiverThreadData
const host = parentPort!
const stop = new AbortController()

host.on('message', (how: ArchiverStop) => stop.abort(how))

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

const callHost = credentialsPort && hostCaller<'credentials'>(credentialsPort)
const credentials = callHost ? () => callHost<S3Credentials>('credentials') : archive.credentials
const task = { node, secret, archive: { ...archive, credentials }, signal: stop.signal }
const failure = await runLeaderArchiver(task).then(() => undefined, errorToFailure)
host.postMessage({ kind: 'ended', failure } satisfies ArchiverRequest)
// In a worker this ends only the thread, also if a socket of the store is still open.
process.exit()

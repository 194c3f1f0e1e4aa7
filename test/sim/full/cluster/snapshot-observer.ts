// Decodes the frames of snapshot streams and counts what is sent.

import { type Channel, SNAPSHOT_PROTOCOL, type Transport } from '@quorumlite/transport'
import { decodeSnapshotFrame, type SnapshotFrame } from '@quorumlite/wire'
import type { Coverage } from '../../coverage.ts'

export interface SnapshotEvents {
  /** Whether a fragmented commit is incomplete at the sender. */
  readonly isCommitIncomplete: () => boolean
  /** Called before the first pages are sent. */
  readonly onBegin: () => void
  /** This node has ended a transfer because pages do not match their checksums, or are missing. */
  readonly onCorrupt: (message: string) => void
}

export function observeSnapshots(
  transport: Transport,
  coverage: Coverage,
  events: SnapshotEvents,
): void {
  const observe = (channel: Channel): void => {
    const send = channel.send.bind(channel)
    channel.send = (bytes) => {
      const frame = decode(bytes)
      if (frame) count(frame, coverage, events)
      return send(bytes)
    }
    const abort = channel.abort.bind(channel)
    channel.abort = (error) => {
      const { code } = error as { code?: string }
      if (code === 'DIVERGED' || code === 'STORAGE_DAMAGED') events.onCorrupt(error.message)
      abort(error)
    }
  }
  const open = transport.open.bind(transport)
  transport.open = async (address, protocol, options) => {
    const channel = await open(address, protocol, options)
    if (protocol === SNAPSHOT_PROTOCOL) observe(channel)
    return channel
  }
  const handle = transport.handle.bind(transport)
  transport.handle = (protocol, accept) =>
    handle(protocol, (channel) => {
      if (protocol === SNAPSHOT_PROTOCOL) observe(channel)
      accept(channel)
    })
}

function count(frame: SnapshotFrame, coverage: Coverage, events: SnapshotEvents): void {
  if (frame.kind === 'request') {
    const { from, ranges, restIndex } = frame.value
    // A frame of the handshake that happens to decode.
    if (from === 0) return
    if (ranges.length > 0) coverage.count('snapshot resumed')
    coverage.count(restIndex > 0 ? 'incremental snapshot' : 'full snapshot')
  } else if (frame.kind === 'begin') {
    coverage.count('snapshot begun')
    if (events.isCommitIncomplete()) coverage.count('snapshot of an older checkpoint')
    events.onBegin()
  } else if (frame.kind === 'pages') {
    coverage.count('shared range sent', frame.value.shared.length)
  } else if (frame.kind === 'end') {
    coverage.count('snapshot sent')
  } else if (frame.kind === 'response' && !frame.value.accepted) {
    coverage.count('snapshot refused')
  }
}

/** Undefined for the frames of the handshake, with which a stream begins. */
function decode(bytes: Uint8Array): SnapshotFrame | undefined {
  try {
    return decodeSnapshotFrame(bytes)
  } catch {
    return undefined
  }
}

export const SNAPSHOT_COUNTERS: readonly string[] = [
  'full snapshot',
  'incremental snapshot',
  'shared range sent',
  'snapshot begun',
  'snapshot of an older checkpoint',
  'snapshot refused',
  'snapshot resumed',
  'snapshot sent',
]

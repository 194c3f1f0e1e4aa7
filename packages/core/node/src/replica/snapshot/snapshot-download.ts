// Reads the frames of one snapshot from its sender, checks them, and stages the pages on disk.
// `SnapshotReceiver` decides which transfer runs, and what becomes of the staged pages.

import { isDeepStrictEqual } from 'node:util'
import type { SnapshotStaging } from '@quorumlite/storage'
import {
  QuorumliteError,
  decodeReplicatedState,
  malformed,
  storedDatabases,
  type CommittedHistory,
  type DatabaseState,
  type SnapshotResponse,
  type SnapshotBegin,
} from '@quorumlite/wire'
import { loadOldRules } from '../old-formats/load-old-formats.ts'
import type { Compression } from './compression.ts'
import { decodeChunk } from './page-chunk-codec.ts'
import { STATE_CHUNK_BYTES, type SnapshotStream, unexpected } from './snapshot-stream.ts'
import type { TransferProgress } from './transfer-progress.ts'

/** What precedes the pages: the log position, the encoded state machine, and its databases. */
export interface SnapshotHeader extends SnapshotBegin {
  readonly databases: readonly DatabaseState[]
  readonly history: CommittedHistory
}

/** The timeout for the first frame. It is long, because the sender first writes a checkpoint. */
const BEGIN_TIMEOUT_MS = 10 * 60_000
/**
 * The limit for the encoded state machine of a snapshot, which is collected in memory. The limits
 * on sessions and databases keep a real one far below this.
 */
const STATE_BYTES_MAX = 2 ** 29

/**
 * The sender has refused, because its newest checkpoint is older than the state of this node or its
 * staged pages.
 */
export class SnapshotRefused extends QuorumliteError {
  readonly newestIndex: number

  constructor({ reason, newestIndex }: SnapshotResponse) {
    super('UNAVAILABLE', `snapshot request rejected: ${reason}`)
    this.newestIndex = newestIndex
  }
}

/**
 * Receives the answer to a request that was sent on `stream`. Resolves when all pages are staged.
 * @throws SnapshotRefused if the sender has no checkpoint that is recent enough
 */
export async function downloadSnapshot(
  stream: SnapshotStream,
  staging: SnapshotStaging,
  compression: Compression,
  progress: TransferProgress,
): Promise<SnapshotHeader> {
  const begin = await receiveBegin(stream)
  const { index } = begin.metadata
  progress.pagesTotal = begin.pagesTotal
  const pageCounts = new Map(begin.databases.map(({ id, pageCount }) => [id, pageCount]))
  let received = 0
  for (;;) {
    const frame = await stream.next()
    if (frame.kind === 'end') {
      const { pagesSent } = frame.value
      if (pagesSent === received) return begin
      const message = `snapshot page count mismatch: received ${received}, but the sender reported ${pagesSent}`
      throw new QuorumliteError('MALFORMED', message)
    }
    if (frame.kind !== 'pages') throw unexpected(frame, 'pages')
    const { database, throughPgno, pageNumbers, data } = frame.value
    const changes = await decodeChunk(frame.value, compression)
    // The database is complete. Pages beyond its end are deleted now, before a later database
    // shares its pages.
    if (throughPgno === pageCounts.get(database)) {
      changes.push({ database, pgno: throughPgno + 1, throughPgno: Infinity })
    }
    await staging.putPages(changes, { through: { database, pgno: throughPgno }, index })
    received += pageNumbers.length
    progress.bytes += data.length
    progress.onReached(database, throughPgno)
  }
}

async function receiveBegin(stream: SnapshotStream): Promise<SnapshotHeader> {
  const first = await stream.next(BEGIN_TIMEOUT_MS)
  if (first.kind === 'response') throw new SnapshotRefused(first.value)
  if (first.kind !== 'begin') throw unexpected(first, 'begin')
  const chunks = [first.value.state]
  while (chunks.at(-1)?.length === STATE_CHUNK_BYTES) {
    if (chunks.length * STATE_CHUNK_BYTES >= STATE_BYTES_MAX) {
      throw malformed(`the snapshot's replicated state exceeds ${STATE_BYTES_MAX} bytes`)
    }
    chunks.push((await stream.expect('begin')).state)
  }
  const state = chunks.length === 1 ? first.value.state : new Uint8Array(Buffer.concat(chunks))
  // Decoding throws if this release cannot read the state, before any page is transferred.
  const tables = decodeReplicatedState(state)
  const { appliedIndex: index, appliedTerm: term, confState } = tables
  if (!isDeepStrictEqual(first.value.metadata, { index, term, confState })) {
    throw malformed(
      "the log position or membership in the snapshot's metadata does not match its replicated state",
    )
  }
  await loadOldRules(tables.clusterVersion)
  const history = { index, termStarts: tables.termStarts ?? [] }
  return { ...first.value, state, databases: storedDatabases(tables), history }
}

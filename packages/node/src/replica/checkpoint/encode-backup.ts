import type { PinnedCheckpoint } from '@quorumlite/storage'
import { BACKUP_RECORD_BYTES, EXPORT_CHUNK_BYTES_MAX, PAGE_BYTES } from '@quorumlite/wire'
import { AccessTable, isJoinToken } from '../state-machine/access-table.ts'
import { StateMachine } from '../state-machine/state-machine.ts'

export interface EncodedBackup {
  readonly bytesTotal: number
  readonly chunks: AsyncIterable<Uint8Array>
}

const CHUNK_RECORDS = Math.floor(EXPORT_CHUNK_BYTES_MAX / BACKUP_RECORD_BYTES)

/** Turns a checkpoint into the bytes that `BackupRequest` describes. Pages are read from disk when their chunk is needed. */
export function encodeBackup(pinned: PinnedCheckpoint): EncodedBackup {
  const state = StateMachine.decode(pinned.checkpoint.state)
  const head = encodeHead(state)
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < head.length; at += EXPORT_CHUNK_BYTES_MAX)
      yield head.subarray(at, at + EXPORT_CHUNK_BYTES_MAX)
    yield* encodePages(pinned, state)
  }
  return {
    bytesTotal: head.length + state.databases.pageCount * BACKUP_RECORD_BYTES,
    chunks: chunks(),
  }
}

/** Only the tables that are named here leave the cluster. Recorded results and join tokens do not. */
function encodeHead(state: StateMachine): Uint8Array {
  const shown = new StateMachine(state.clusterId, state.timelineId)
  shown.clusterVersion = state.clusterVersion
  shown.databases = state.databases
  shown.members.voterTarget = state.members.voterTarget
  shown.members.roleSettings = state.members.roleSettings
  const { principals, tokens } = state.access.encode()
  shown.access = AccessTable.decode({
    principals,
    tokens: tokens.filter((token) => !isJoinToken(token)),
  })
  const encoded = shown.encode()
  const length = Buffer.alloc(4)
  length.writeUInt32LE(encoded.length)
  return Buffer.concat([length, encoded])
}

/** Catalog and disk are both in the order of database ids. The disk may also have pages of dropped databases. */
async function* encodePages(
  pinned: PinnedCheckpoint,
  { databases }: StateMachine,
): AsyncGenerator<Uint8Array> {
  let stored = await pinned.next(CHUNK_RECORDS)
  let next = 0
  for (const { id, pageCount } of databases.all()) {
    for (let first = 1; first <= pageCount; first += CHUNK_RECORDS) {
      const end = Math.min(first + CHUNK_RECORDS, pageCount + 1)
      const chunk = new Uint8Array((end - first) * BACKUP_RECORD_BYTES)
      for (let page = stored[next]; page; page = stored[next]) {
        if (page.database > id || (page.database === id && page.pgno >= end)) break
        if (page.database === id) {
          const at = (page.pgno - first) * BACKUP_RECORD_BYTES
          chunk.set(page.data, at)
          chunk.set(page.hash, at + PAGE_BYTES)
        }
        if (++next === stored.length) [stored, next] = [await pinned.next(CHUNK_RECORDS), 0]
      }
      yield chunk
    }
  }
}

import type { PinnedCheckpoint } from '@quorumlite/storage'
import { BACKUP_RECORD_BYTES, EXPORT_CHUNK_BYTES_MAX, PAGE_BYTES } from '@quorumlite/wire'
import { AccessTable, isJoinToken } from '../state-machine/access-table.ts'
import { DatabaseCatalog } from '../state-machine/database-catalog.ts'
import { StateMachine } from '../state-machine/state-machine.ts'

export interface EncodedBackup {
  readonly bytesTotal: number
  readonly chunks: AsyncIterable<Uint8Array>
}

const CHUNK_RECORDS = Math.floor(EXPORT_CHUNK_BYTES_MAX / BACKUP_RECORD_BYTES)

/** Turns a checkpoint into the bytes that `BackupRequest` describes. Pages are read from disk when their chunk is needed. */
export function encodeBackup(pinned: PinnedCheckpoint): EncodedBackup {
  const state = StateMachine.decode(pinned.checkpoint.state)
  for (const database of state.databases.provisional.values()) state.databases.drop(database)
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

/** Only the tables that are named here leave the cluster. Recorded results, join tokens and drafts do not. */
function encodeHead(state: StateMachine): Uint8Array {
  const shown = new StateMachine(state.clusterId, state.timelineId)
  shown.clusterVersion = state.clusterVersion
  const { nextId, pagesMax } = state.databases
  shown.databases = DatabaseCatalog.decode(state.databases.encode(), nextId, pagesMax)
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

/** Holes are records of zeros. */
async function* encodePages(
  pinned: PinnedCheckpoint,
  { databases }: StateMachine,
): AsyncGenerator<Uint8Array> {
  for (const { id, pageCount } of databases.all()) {
    let first = 1
    const allocate = (): Uint8Array =>
      new Uint8Array(Math.min(CHUNK_RECORDS, pageCount - first + 1) * BACKUP_RECORD_BYTES)
    let chunk = allocate()
    function* takeBefore(pgno: number): Generator<Uint8Array> {
      while (chunk.length > 0 && first + chunk.length / BACKUP_RECORD_BYTES <= pgno) {
        yield chunk
        first += chunk.length / BACKUP_RECORD_BYTES
        chunk = allocate()
      }
    }
    for await (const pages of pinned.mapOf(id).pages()) {
      for (const { pgno, data, hash } of pages) {
        for (const full of takeBefore(pgno)) yield full
        const at = (pgno - first) * BACKUP_RECORD_BYTES
        chunk.set(data, at)
        chunk.set(hash, at + PAGE_BYTES)
      }
    }
    yield* takeBefore(Infinity)
  }
}

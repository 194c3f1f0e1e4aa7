// Takes the file of an application over, once. An import replaces a database, so a second one would
// erase all later writes. Each step can be repeated by any instance after a crash:
//
// 1. Each instance notes the hash of its file, or that it has none, and waits for the others.
// 2. The first that has the file imports it, if the database is empty. The commit checks that.
// 3. The hash is noted as taken over. No application starts before that.

import { createHash } from 'node:crypto'
import type { ImportFile } from '@quorumlite/client'
import { sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { readDatabaseFile } from '../load/read-database-file.ts'
import type { Coordination } from './coordination.ts'
import { stampOf, writersOf } from './local-file.ts'

export interface LocalFile {
  readonly path: string
  readonly stamp: string
  /** Empty if there is no file. */
  readonly hash: string
  readonly content?: ImportFile
}

const TAKEN = 'taken over'
const WATCH_MS = 250
/** A node that runs, and has noted nothing after this time, is one of `quorumlite start`. */
const SILENCE_MS = 30_000
const CONFLICT_MS = 3_000
const HEADER_BYTES = 100
const KEEP_ONE =
  'If the cluster has the right data, move the file and its -wal file away. If the file has, stop all instances, and delete QUORUMLITE_DATA on each: the next start takes the file over.'

/** @throws QuorumliteError UNSUPPORTED_DATABASE_FILE, also if another program has the file open */
export async function readLocalFile(path: string): Promise<LocalFile> {
  const [writer] = writersOf(path)
  if (writer) {
    const who =
      writer === String(process.pid) ? 'a driver that cannot be replicated' : `process ${writer}`
    const hint =
      'Its writes would not reach the cluster. Stop the old version of the application first.'
    throw refusal(`${path} is open in ${who}`, hint)
  }
  const stamp = stampOf(path)
  if (stamp === '') return { path, stamp, hash: '' }
  const content = await readDatabaseFile(path)
  return { path, stamp, hash: await hashOf(content.stream()), content }
}

/** Resolves when `signal` has aborted. @throws if the content of the file changes before that */
export async function watchLocalFile(local: LocalFile, signal: AbortSignal): Promise<void> {
  for (let { stamp } = local; !signal.aborted;) {
    await sleep(systemClock, WATCH_MS, signal)
    const next = stampOf(local.path)
    if (next === stamp) continue
    stamp = next
    // A program that only reads may still move the WAL into the file. Removing the file is right, too.
    const hash = () => readDatabaseFile(local.path).then((it) => hashOf(it.stream()))
    if (stamp === '' || (await hash().catch(() => undefined)) === local.hash) continue
    const hint = `Something writes past the cluster: an old version of the application, or a driver that cannot be replicated. Stop that. ${KEEP_ONE}`
    if (stampOf(local.path) !== '')
      throw refusal(`${local.path} has changed, but that is not replicated`, hint)
  }
}

/** Resolves when the application may use the database. @throws if data would be lost by that */
export async function takeOver(local: LocalFile, coordination: Coordination): Promise<void> {
  const { ql } = coordination
  const ownNote = `file of node ${ql.node.nodeId}`
  const startMs = systemClock.nowMs()
  let conflictMs: number | undefined
  await coordination.repeat(async () => {
    const notes = await coordination.read()
    const taken = notes.get(TAKEN)
    const isEmpty = !(
      await ql.db.query("select 1 from sqlite_schema where name not glob 'sqlite_*'")
    )[0]
    if (taken === local.hash || (taken !== undefined && !local.hash)) return undefined
    // A cluster that began without a file can still take one over, until its first table exists.
    if (taken || (taken === '' && !isEmpty)) throw otherContent(local.path)
    if (notes.get(ownNote) !== local.hash) await coordination.write(ownNote, local.hash)
    notes.set(ownNote, local.hash)
    const { nodes } = await ql.cluster.status()
    const hashAt = (i: number) => notes.get(`file of node ${nodes[i]!.member.nodeId}`)
    const nameAt = (i: number) => `node ${nodes[i]!.member.nodeId} (${nodes[i]!.member.name})`
    const isPatient = systemClock.nowMs() - startMs < SILENCE_MS
    const silent = nodes.findIndex(
      ({ status }, i) => hashAt(i) === undefined && (isPatient || !status),
    )
    if (isEmpty && silent >= 0) return `${nameAt(silent)} to say whether it has a file`
    const first = nodes.findIndex((_, i) => hashAt(i))
    const hash = first < 0 ? '' : hashAt(first)!
    const other = nodes.findIndex((_, i) => hashAt(i) && hashAt(i) !== hash)
    if (other < 0) conflictMs = undefined
    else {
      // The note of an instance may be from its last start, until it runs again and has replaced it.
      if (nodes[first]!.status && nodes[other]!.status) conflictMs ??= systemClock.nowMs()
      const conflict = `${nameAt(first)} and ${nameAt(other)} have different files`
      if (systemClock.nowMs() - (conflictMs ?? Infinity) < CONFLICT_MS)
        return `agreement: ${conflict}`
      const hint =
        'Nothing was taken over. Keep the right file, move the others away, and start all instances again.'
      throw refusal(conflict, hint)
    }
    if (hash && isEmpty) {
      if (nodes[first]!.member.nodeId !== ql.node.nodeId)
        return `${nameAt(first)} to import its file`
      if (!(await importFile(local, coordination))) return 'another import'
    } else if (hash && (await hashOf(ql.db.export())) !== hash) {
      // The application of another instance may have started since the notes were read.
      if ((await coordination.read()).get(TAKEN) !== taken) return 'another instance'
      throw otherContent(local.hash ? local.path : `the file of ${nameAt(first)}`)
    }
    await coordination.write(TAKEN, hash, true)
    return undefined
  })
}

/** Returns false if the database has got tables meanwhile. */
async function importFile(
  { path, content }: LocalFile,
  { ql, report, signal }: Coordination,
): Promise<boolean> {
  report(`taking over ${path}: ${content!.size} bytes`)
  let reportedMs = systemClock.nowMs()
  const onProgress = ({ phase, bytes }: { phase: string; bytes: number }): void => {
    if (systemClock.nowMs() - reportedMs < 5_000) return
    reportedMs = systemClock.nowMs()
    report(`taking over ${path}: ${phase}, ${Math.round((100 * bytes) / content!.size)} %`)
  }
  try {
    await ql.client.importDatabase('main', content!, { ifEmpty: true, onProgress, signal })
  } catch (error) {
    if ((error as QuorumliteError).code === 'DATABASE_EXISTS') return false
    throw error
  }
  report(`${path} was taken over. It stays as it is, and gets no further writes`)
  return true
}

/**
 * Of the header, only `user_version`, the mode of vacuum and `application_id` count, because an import
 * changes its counters: https://sqlite.org/fileformat.html#the_database_header
 */
async function hashOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const hash = createHash('sha256')
  let isFirst = true
  for await (const chunk of chunks) {
    if (isFirst) hash.update(chunk.subarray(60, 72))
    hash.update(isFirst ? chunk.subarray(HEADER_BYTES) : chunk)
    isFirst = false
  }
  return hash.digest('hex')
}

function otherContent(file: string): QuorumliteError {
  return refusal(
    `${file} has content that the cluster has not taken over, and the cluster has data of its own`,
    KEEP_ONE,
  )
}

function refusal(message: string, hint: string): QuorumliteError {
  return new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { hint })
}

// Encodes and decodes segments. A segment is an object with the commits of all databases in a range
// of the log. It consists of a header, a table of contents, and a section for each database, so
// that a restore of one database reads little of the others.

import { crc32, gunzipSync, gzipSync } from 'node:zlib'
import type { CommitEvent, StoredDatabase } from '@quorumlite/client'
import { PAGE_BYTES, type TermStart, TRANSACTION_BYTES_MAX, isValidCommit } from '@quorumlite/wire'
import * as v from 'valibot'
import { damaged } from '../api/archive-error.ts'
import type { Moment } from '../api/results.ts'
import { readBytes, type ObjectSource } from '../stores/object-store.ts'
import type { ClockStep } from './catalog.ts'
import {
  COUNT,
  DATABASE_FIELDS,
  type Fields,
  integer,
  list,
  MOMENT,
  type Schema,
  TIME,
} from './field-schemas.ts'
import { startOfSegment } from './object-layout.ts'
import { TIME_MS_MAX } from './object-names.ts'
import { ACCESS_DELTA, type StoredAccessDelta, toStoredToken } from './stored-access.ts'
import { encodeTable, readTable, type TableFormat } from './table-of-contents.ts'

/** What has happened to a database, other than a commit. */
export type LogEvent = Moment &
  (
    | { readonly kind: 'created' | 'dropped'; readonly database: StoredDatabase }
    /** The database has received the pages of `sourceId`. For `adopted`, that is a draft. */
    | {
        readonly kind: 'copied' | 'adopted'
        readonly database: StoredDatabase
        readonly sourceId: number
      }
    | {
        readonly kind: 'settings'
        readonly database?: StoredDatabase | undefined
        /** If this and `database` are absent, principals and tokens may have changed in any way. */
        readonly access?: StoredAccessDelta | undefined
      }
  )

export interface SegmentRange {
  /** The state at which the previous segment ends. */
  readonly after: Moment
  readonly through: Moment
  /** True if the archive lacks the commits of this range. */
  readonly isGap: boolean
  /**
   * The start of the Raft term of `through`, or of a later term. A writer recognizes its own
   * history by it.
   */
  readonly termStart?: TermStart | undefined
}

export interface Contents extends SegmentRange {
  readonly events: readonly LogEvent[]
  /**
   * Pairs of log index and time, for the last change of each millisecond. Each pair is stored as
   * the difference to the previous pair, and the first as the difference to `after`.
   */
  readonly times: readonly number[]
  /** Three numbers for each section: the id of its database, its length, and its CRC-32. */
  readonly sections: readonly number[]
}

export interface Segment extends Contents {
  readonly key: string
  /** Where the first section begins. */
  readonly bodyOffset: number
}

export interface Section {
  readonly segment: Segment
  readonly databaseId: number
  readonly offset: number
  readonly length: number
  readonly crc: number
}

export interface SectionRecord {
  readonly index: number
  /**
   * The sequence number of the commit that is encoded in `data`. If it is 0, `data` is instead the
   * first page of a new database.
   */
  readonly sequence: number
  readonly data: Buffer
}

/**
 * The times in the log go back only if a leader's clock is behind by more than this. The nodes hide
 * smaller steps.
 */
export const CLOCK_STEP_MS_MIN = 60_000
const RECORD_HEADER_BYTES = 16
/** Most segments are shorter than this, and are read in one request. */
const SHORT_SEGMENT_BYTES = 1 << 20
/**
 * The most bytes that are compressed without yielding to the event loop. A longer section consists
 * of several gzip members.
 */
const MEMBER_BYTES = 256 << 10
/** A writer ends a segment after 16 MiB, so only its last commit can be of the largest size. */
const BODY_BYTES_MAX = TRANSACTION_BYTES_MAX + (20 << 20)
/** A writer counts 256 bytes for each change, so it puts at most 65,536 into a segment. */
const CHANGES_MAX = 1 << 17

/**
 * Encodes the changes as a segment. It awaits `pause` between pieces of the work, so that the event
 * loop can run. `choose` decides for each piece whether it is compressed.
 */
export async function encodeSegment(
  key: string,
  range: SegmentRange,
  changes: readonly CommitEvent[],
  pause: () => Promise<void>,
  choose: (bytes: number, encode: (compresses: boolean) => Buffer) => Buffer = (_, encode) =>
    encode(true),
): Promise<{ readonly bytes: Buffer; readonly contents: Contents }> {
  const body: Buffer[] = []
  const sections: number[] = []
  let work = 0
  for (const [id, records] of recordsByDatabase(changes)) {
    let [length, crc] = [0, 0]
    for (const piece of piecesOf(records)) {
      const member = choose(piece.length, (compresses) => toMember(piece, compresses))
      body.push(member)
      length += member.length
      crc = crc32(member, crc)
      work += piece.length + 1024
      if (work < MEMBER_BYTES) continue
      work = 0
      await pause()
    }
    sections.push(id, length, crc)
  }
  const events = changes.flatMap(toLogEvent)
  const contents: Contents = { ...range, events, times: timesOf(range.after, changes), sections }
  return { bytes: Buffer.concat([encodeTable(FORMAT, key, contents), ...body]), contents }
}

/**
 * Reads and decodes the table of contents of a segment. `start` is the beginning of the object, if
 * the caller has read it already.
 *
 * @throws ArchiveError ARCHIVE_DAMAGED
 */
export async function readSegment(
  store: ObjectSource,
  key: string,
  start?: Buffer,
): Promise<Segment> {
  const contents = await readTable(FORMAT, store, key, start)
  if (contents.after.index !== startOfSegment(key))
    throw damaged(key, 'is corrupt: its contents do not match its name')
  return { ...contents, key }
}

/** The length of the object, by its table of contents. */
export function lengthOf(segment: Segment): number {
  return segment.bodyOffset + bodyBytesOf(segment)
}

/** Reads a segment to its end, and checks all its sections. @throws ArchiveError ARCHIVE_DAMAGED */
export async function readWholeSegment(
  store: ObjectSource,
  key: string,
): Promise<{ readonly segment: Segment; readonly bytes: number }> {
  let bytes = await readBytes(store, key, { offset: 0, length: SHORT_SEGMENT_BYTES })
  const segment = await readSegment(store, key, bytes)
  // The table of contents bounds the rest. One more byte shows whether the object is longer.
  if (bytes.length === SHORT_SEGMENT_BYTES)
    bytes = await readBytes(store, key, { offset: 0, length: lengthOf(segment) + 1 })
  for (const section of sectionsOf(segment)) {
    const compressed = bytes.subarray(section.offset, section.offset + section.length)
    checkSection(section, compressed)
    decodeSection(section, compressed)
  }
  if (lengthOf(segment) < bytes.length) throw damaged(key, 'has unexpected trailing bytes')
  return { segment, bytes: bytes.length }
}

export function* sectionsOf(segment: Segment): Generator<Section> {
  let offset = segment.bodyOffset
  for (let at = 0; at < segment.sections.length; at += 3) {
    const [databaseId, length, crc] = segment.sections.slice(at, at + 3) as [number, number, number]
    yield { segment, databaseId, offset, length, crc }
    offset += length
  }
}

/** @throws ArchiveError ARCHIVE_DAMAGED */
export function checkSection({ segment, length, crc }: Section, bytes: Uint8Array): void {
  if (bytes.length < length) throw damaged(segment.key, 'is truncated')
  if (crc32(bytes) !== crc) throw damaged(segment.key, 'does not match its checksum')
}

/**
 * Decodes the records of a section, whose bytes must have passed `checkSection`.
 *
 * @throws ArchiveError ARCHIVE_DAMAGED; QuorumliteError FORMAT_VERSION
 */
export function decodeSection({ segment }: Section, bytes: Uint8Array): SectionRecord[] {
  const { key, after, through } = segment
  const plain = uncompress(key, bytes)
  const records: SectionRecord[] = []
  for (let at = 0; at < plain.length;) {
    const start = at + RECORD_HEADER_BYTES
    const end = start > plain.length ? Infinity : start + plain.readUInt32LE(at + 12)
    if (end > plain.length || records.length === CHANGES_MAX)
      throw damaged(key, 'is corrupt: a section contains malformed records')
    const [index, sequence] = [plain.readUIntLE(at, 6), plain.readUIntLE(at + 6, 6)]
    const data = plain.subarray(start, end)
    const isInOrder = index > (records.at(-1) ?? after).index && index <= through.index
    if (!isInOrder || !(sequence === 0 ? data.length === PAGE_BYTES : isValidCommit(data)))
      throw damaged(key, 'is corrupt: a section contains an invalid commit')
    records.push({ index, sequence, data })
    at = end
  }
  return records
}

/** Yields the segment's state after the last change of each millisecond, and its final state. */
export function* momentsOf({ after, through, times }: Contents): Generator<Moment> {
  let { index, timeMs } = after
  for (let at = 0; at < times.length; at += 2) {
    index += times[at]!
    timeMs += times[at + 1]!
    yield { index, timeMs }
  }
  if (index < through.index) yield through
}

/** Returns the places in a segment at which the time goes back. */
export function clockStepsOf(contents: Contents): ClockStep[] {
  const steps: ClockStep[] = []
  let before = contents.after
  for (const after of momentsOf(contents)) {
    if (after.timeMs < before.timeMs - CLOCK_STEP_MS_MIN) steps.push({ before, after })
    before = after
  }
  return steps
}

function recordsByDatabase(changes: readonly CommitEvent[]): Map<number, Uint8Array[]> {
  const all = new Map<number, Uint8Array[]>()
  const add = (id: number, index: number, sequence: number, data: Uint8Array): void => {
    const header = Buffer.allocUnsafe(RECORD_HEADER_BYTES)
    header.writeUIntLE(index, 0, 6)
    header.writeUIntLE(sequence, 6, 6)
    header.writeUInt32LE(data.length, 12)
    if (!all.has(id)) all.set(id, [])
    all.get(id)!.push(header, data)
  }
  for (const change of changes) {
    const { index } = change.position
    if (change.kind === 'commit') add(change.databaseId, index, change.sequence, change.data)
    else if (change.kind === 'created') add(change.database.id, index, 0, change.page1)
  }
  return all
}

function toLogEvent(change: CommitEvent): LogEvent[] {
  const moment = { index: change.position.index, timeMs: change.timeMs }
  switch (change.kind) {
    case 'created':
    case 'dropped':
      return [{ kind: change.kind, ...moment, database: change.database }]
    case 'settings': {
      const { database, access: delta } = change
      const access = delta && { ...delta, tokens: delta.tokens.map(toStoredToken) }
      return [{ kind: 'settings', ...moment, database, access }]
    }
    case 'copied':
      return [{ kind: 'copied', ...moment, database: change.database, sourceId: change.sourceId }]
    case 'adopted':
      return [{ kind: 'adopted', ...moment, database: change.database, sourceId: change.draftId }]
    default:
      return []
  }
}

function timesOf(after: Moment, changes: readonly CommitEvent[]): number[] {
  const times: number[] = []
  let previous = after
  for (const [i, { position, timeMs }] of changes.entries()) {
    if (changes[i + 1]?.timeMs === timeMs) continue
    times.push(position.index - previous.index, timeMs - previous.timeMs)
    previous = { index: position.index, timeMs }
  }
  return times
}

/** Joins and splits the records into pieces of `MEMBER_BYTES`, without a copy of them all. */
function* piecesOf(records: readonly Uint8Array[]): Generator<Uint8Array> {
  let [parts, room]: [Uint8Array[], number] = [[], MEMBER_BYTES]
  for (let rest of records) {
    while (rest.length >= room) {
      yield Buffer.concat([...parts, rest.subarray(0, room)])
      rest = rest.subarray(room)
      ;[parts, room] = [[], MEMBER_BYTES]
    }
    parts.push(rest)
    room -= rest.length
  }
  if (room < MEMBER_BYTES) yield Buffer.concat(parts)
}

/**
 * Encodes a gzip member. Short sections use smaller tables, because setting up zlib's default ones
 * would take longer than the compression.
 */
function toMember(bytes: Uint8Array, compresses: boolean): Buffer {
  const isShort = bytes.length <= 4096
  const sizes = isShort ? { windowBits: 12, memLevel: 5 } : {}
  return gzipSync(bytes, { level: compresses ? 1 : 0, chunkSize: bytes.length + 256, ...sizes })
}

function uncompress(key: string, bytes: Uint8Array): Buffer {
  const chunkSize = Math.min(1024 + 4 * bytes.length, 1 << 20)
  try {
    return gunzipSync(bytes, { chunkSize, maxOutputLength: BODY_BYTES_MAX })
  } catch (cause) {
    throw damaged(key, `has a corrupt section: ${(cause as Error).message}`, cause)
  }
}

function bodyBytesOf({ sections }: Contents): number {
  return sections.reduce((sum, number, at) => (at % 3 === 1 ? sum + number : sum), 0)
}

const NAMED = v.object(DATABASE_FIELDS)
const DRAFT = v.object({ ...DATABASE_FIELDS, name: v.literal(''), draftOf: integer(1) })
const DATABASE = v.lazy((input) => ('draftOf' in Object(input) ? DRAFT : NAMED))

const EVENT_FIELDS = {
  index: COUNT,
  timeMs: TIME,
  database: DATABASE,
  sourceId: v.optional(v.never('is not allowed for this event type')),
}

const EVENT: Schema<LogEvent> = v.variant('kind', [
  v.object({ ...EVENT_FIELDS, kind: v.picklist(['created', 'dropped']) }),
  v.object({ ...EVENT_FIELDS, kind: v.picklist(['copied', 'adopted']), sourceId: integer(1) }),
  v.object({
    ...EVENT_FIELDS,
    kind: v.literal('settings'),
    database: v.optional(DATABASE),
    access: v.optional(ACCESS_DELTA),
  }),
])

const CONTENTS = v.pipe(
  v.object({
    after: MOMENT,
    through: MOMENT,
    isGap: v.boolean(),
    termStart: v.optional(MOMENT),
    events: list(EVENT, CHANGES_MAX),
    times: list(TIME, 2 * CHANGES_MAX),
    sections: list(COUNT, 3 * CHANGES_MAX),
  } satisfies Fields<Contents>),
  v.check(
    (contents) => isConsistent(contents),
    'contains out-of-range changes, or duplicate or oversized sections',
  ),
)

const FORMAT: TableFormat<Contents> = { noun: 'segment', magic: 'QLSG', schema: CONTENTS }

function isConsistent(contents: Contents): boolean {
  const { after, through, events, times, sections } = contents
  const ascends = (moments: readonly Moment[]): boolean =>
    moments.every(
      ({ index, timeMs }, i) =>
        Number.isInteger(index) &&
        index > (moments[i - 1] ?? after).index &&
        index <= through.index &&
        Math.abs(timeMs) < TIME_MS_MAX,
    )
  return (
    after.index < through.index &&
    times.length % 2 === 0 &&
    new Set(sections.filter((_, at) => at % 3 === 0)).size === sections.length / 3 &&
    bodyBytesOf(contents) <= BODY_BYTES_MAX &&
    ascends(events) &&
    ascends([...momentsOf(contents)])
  )
}

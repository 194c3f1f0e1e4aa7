import { crc32 } from 'node:zlib'
import {
  CAMPAIGN_TRANSFER,
  createMessage,
  EntryType,
  MessageType,
  type Message,
} from '@quorumlite/raft'
import { randomInteger, type Random } from '@quorumlite/runtime'
import { encodeSnapshotFrame, PAGE_BYTES, type SnapshotFrame } from '@quorumlite/wire'
import type { Replica } from '../../../../packages/core/node/src/replica/replica.ts'
import { damage, LARGE_NUMBERS, mapFields, pick } from './mutations.ts'

const FIELDS = [
  'from',
  'to',
  'term',
  'logTerm',
  'index',
  'commit',
  'rejectHint',
  'context',
] as const

/** A Raft message of any type that fits the state of its receiver, except for one number. */
export function drawRaftMessage(random: Random, from: number, { raft }: Replica): Message {
  const type = pick(random, Object.values(MessageType))
  const hasTerm =
    type !== MessageType.readIndex &&
    type !== MessageType.transferLeader &&
    type !== MessageType.termCheck
  const message = createMessage(type, from, raft.id, hasTerm ? raft.term : 0)
  message.index = raft.commit
  message.logTerm = raft.term
  message.reject = random.next() < 0.5
  if (type === MessageType.vote) message.context = CAMPAIGN_TRANSFER
  // An acknowledgement of entries that the sender lacks would be a plausible lie.
  if (type === MessageType.appendResponse) message.index = 1
  const field = pick(random, FIELDS)
  // Its other fields have no meaning, so that the message would be valid with most numbers.
  const isOrder = type === MessageType.timeoutNow && field !== 'term'
  message[field] = isOrder ? Number.MAX_SAFE_INTEGER : pick(random, LARGE_NUMBERS)
  return message
}

/** An append of the leader that commits an entry which cannot be decoded. */
export function drawUndecodableAppend(random: Random, { raft }: Replica): Message {
  const { leader, id, term, lastIndex } = raft
  const index = lastIndex + 1
  // A field that is longer than the entry; an unknown kind of entry.
  const data = pick(random, [Uint8Array.of(0x12, 0x7f, ...random.bytes(8)), Uint8Array.of(0x08, 1)])
  const entries = [{ index, term, type: pick(random, Object.values(EntryType)), data }]
  const append = createMessage(MessageType.append, leader, id, term)
  return { ...append, index: lastIndex, logTerm: term, commit: index, entries }
}

/** All frames of one side of a snapshot stream, with one number out of range, or one frame malformed. */
export function drawSnapshotStream(
  random: Random,
  sender: Replica,
  receiver: Replica,
): Uint8Array[] {
  const frames = random.next() < 0.8 ? offer(random, sender, receiver) : request(sender)
  const chosen = pick(random, frames)
  return frames.map((frame) => {
    if (frame !== chosen) return encodeSnapshotFrame(frame)
    if (random.next() < 0.2) return damage(random, encodeSnapshotFrame(frame))
    let count = 0
    mapFields(frame, (_, value) => (count += Number(typeof value === 'number')))
    let skipped = randomInteger(random, 0, count - 1)
    const changed = mapFields(frame, (name, value) => {
      if (typeof value !== 'number' || skipped-- !== 0) return value
      const number = pick(random, [0, ...LARGE_NUMBERS])
      return UINT32_FIELDS.test(name) ? Math.min(number, 2 ** 32 - 1) : number
    })
    return encodeSnapshotFrame(changed)
  })
}

const UINT32_FIELDS = /pgno|pageNumbers|absent|codec|checksum|resumed/i

/** The state that the receiver has already: if these frames are unchanged, it has no use for them. */
function offer(random: Random, { raft }: Replica, { state }: Replica): SnapshotFrame[] {
  const metadata = {
    index: state.appliedIndex,
    term: state.appliedTerm,
    confState: state.confState,
  }
  const pageNumbers = [100_000]
  const [hashes, data] = [random.bytes(8), new Uint8Array(PAGE_BYTES)]
  const checksum = crc32(data, crc32(hashes, crc32(Uint32Array.from(pageNumbers))))
  const shared = [{ pgno: 2, throughPgno: 9, source: 1 }]
  const chunk = { pageNumbers, changedIndexes: [1], hashes, codec: 0, data, checksum }
  return [
    { kind: 'offer', value: { term: raft.term, from: raft.id } },
    { kind: 'begin', value: { metadata, state: state.encode(), pagesTotal: 1 } },
    {
      kind: 'pages',
      value: { database: 1, throughPgno: 100_001, absent: [100_001], shared: [], ...chunk },
    },
    { kind: 'pages', value: { database: 2, throughPgno: 100_000, absent: [], shared, ...chunk } },
    { kind: 'end', value: { pagesSent: 2 } },
  ]
}

function request({ raft }: Replica): SnapshotFrame[] {
  const ranges = [{ database: 1, pgno: 1, index: 1 }]
  const corrupt = [{ database: 1, pageNumbers: [1] }]
  const wanted = {
    ranges,
    corrupt,
    restIndex: 1,
    newestIndex: 1,
    codecs: [0],
    sharesRanges: true,
    resumed: 1,
  }
  return [
    { kind: 'request', value: { from: raft.id, ...wanted } },
    { kind: 'response', value: { accepted: true, reason: '', newestIndex: 0 } },
  ]
}

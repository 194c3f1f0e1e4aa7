import './with-long.ts'
import {
  decodeClientRequest,
  decodeEntryPayload,
  decodeRaftFrame,
  decodeStatement,
  encodeClientRequest,
  encodeStatement,
  encodeWrite,
  encodeClientResponse,
  encodeEntryPayload,
  encodeRaftFrame,
  encodeRecordedResult,
  NO_PARAMETERS,
  type QuorumliteError,
} from '@quorumlite/wire'
import { createMessage, MessageType } from '@quorumlite/raft'
import fc from 'fast-check'
import Long from 'long'
import { describe, expect, test } from 'vitest'
import { quorumlite as generated } from '../../../packages/wire/generated/messages.js'
import {
  entryPayload,
  executeBatch,
  natural,
  queryRequest,
  raftFrame,
  writeResult,
  request,
  rows,
  statementResult,
} from './arbitraries.ts'
import { CODECS } from './codecs.ts'

describe.each(CODECS)('$name', ({ message, encode, decode }) => {
  test('decodes to what was encoded', () => {
    fc.assert(
      fc.property(message, (value) => {
        expect(decode(encode(value))).toEqual(value)
      }),
    )
  })

  test('decodes a view of a larger Buffer', () => {
    fc.assert(
      fc.property(message, (value) => {
        const encoded = encode(value)
        const padded = Buffer.concat([Buffer.from('before'), encoded, Buffer.from('after')])
        expect(decode(padded.subarray(6, 6 + encoded.length))).toEqual(value)
      }),
    )
  })

  test('ignores unknown fields of newer versions', () => {
    fc.assert(
      fc.property(message, (value) => {
        // Field 2000, length-delimited, three bytes.
        const unknown = [0x82, 0x7d, 0x03, 0x01, 0x02, 0x03]
        expect(decode(Buffer.concat([encode(value), Buffer.from(unknown)]))).toEqual(value)
      }),
    )
  })
})

describe('handwritten encoders', () => {
  test('encode entry payloads like the generated encoder', () => {
    fc.assert(
      fc.property(entryPayload, (payload) => {
        const { logClockMs, body } = payload
        // It has a nested oneof, and no handwritten encoder.
        fc.pre(body.kind !== 'changeAccess')
        const expected = generated.EntryPayload.encode({ logClockMs, [body.kind]: body.value })
        expect(Buffer.from(encodeEntryPayload(payload))).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode Raft frames like the generated encoder', () => {
    fc.assert(
      fc.property(raftFrame, (frame) => {
        const messages = frame.messages.map((message) => ({
          ...message,
          snapshot: message.snapshot?.metadata,
        }))
        const expected = generated.RaftFrame.encode({ group: frame.group, messages })
        expect(Buffer.from(encodeRaftFrame(frame))).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode write requests like the generated encoder', () => {
    fc.assert(
      fc.property(request, executeBatch, natural, (key, batch, id) => {
        const execute = generated.ExecuteBatch.encode(batch).finish()
        const write = { request: key, execute }
        const expected = generated.ClientRequest.encode({ id, group: 1, timeoutMs: 2, write })
        const operation = { kind: 'execute', value: encodeWrite(batch) } as const
        const body = { kind: 'write', value: { request: key, operation } } as const
        const encoded = encodeClientRequest({ id, group: 1, timeoutMs: 2, body })
        expect(Buffer.from(encoded)).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode write responses like the generated encoder', () => {
    fc.assert(
      fc.property(writeResult, natural, (value, id) => {
        const expected = generated.ClientResponse.encode({ id, writeResult: value })
        const encoded = encodeClientResponse({ id, body: { kind: 'writeResult', value } })
        expect(Buffer.from(encoded)).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode queries like the generated encoder', () => {
    const levels = ['linearizable', 'session', 'stale']
    fc.assert(
      fc.property(queryRequest, natural, (value, id) => {
        const query = { ...value, consistency: levels.indexOf(value.consistency) }
        const expected = generated.ClientRequest.encode({ id, group: 1, timeoutMs: 2, query })
        const body = { kind: 'query', value } as const
        const encoded = encodeClientRequest({ id, group: 1, timeoutMs: 2, body })
        expect(Buffer.from(encoded)).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode rows like the generated encoder', () => {
    fc.assert(
      fc.property(rows, natural, (value, id) => {
        const expected = generated.ClientResponse.encode({ id, rows: value })
        const encoded = encodeClientResponse({ id, body: { kind: 'rows', value } })
        expect(Buffer.from(encoded)).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })

  test('encode results like the generated encoder', () => {
    fc.assert(
      fc.property(fc.array(statementResult, { maxLength: 3 }), (results) => {
        const expected = generated.RecordedResult.encode({ ok: { results } })
        const encoded = encodeRecordedResult({ kind: 'ok', value: { results } })
        expect(Buffer.from(encoded)).toEqual(Buffer.from(expected.finish()))
      }),
    )
  })
})

test('texts that differ in one byte are distinguished, also after repeated decoding', () => {
  const texts = Array.from({ length: 26 }, (_, i) => `${'a'.repeat(i)}-${'a'.repeat(25 - i)}`)
  const decoded = [...texts, ...texts].map((sql) => {
    const statement = encodeStatement({ sql, parameters: NO_PARAMETERS })
    const value = { database: '', statement, consistency: 'stale' as const, stalenessMaxMs: 0 }
    const body = { kind: 'query' as const, value: { ...value, window: 0 } }
    const request = decodeClientRequest(
      encodeClientRequest({ id: 1, group: 1, timeoutMs: 0, body }),
    )
    return request.body.kind === 'query'
      ? decodeStatement(request.body.value.statement).sql
      : undefined
  })
  expect(decoded).toEqual([...texts, ...texts])
})

describe('handwritten decoders', () => {
  const inOrder = CODECS.filter(({ name }) =>
    ['RaftFrame', 'EntryPayload', 'ClientRequest', 'ClientResponse', 'RecordedResult'].includes(
      name,
    ),
  )
  /** A field with a high number: the fields after it are not in order and are left to the generated decoder. */
  const UNKNOWN = Uint8Array.of(0x82, 0x7d, 0x03, 0x01, 0x02, 0x03)

  function outcome(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): unknown {
    try {
      return decode(bytes)
    } catch (error) {
      return (error as QuorumliteError).code
    }
  }

  const nested = (field: number, bytes: readonly number[]): number[] => [
    (field << 3) | 2,
    bytes.length,
    ...bytes,
  ]
  test.each([
    ['a field of a commit inside of its request', nested(2, nested(3, [8, 1, ...nested(4, [7])]))],
    ['a number of fragments with 33 bits', nested(2, [0x38, 0x81, 0x80, 0x80, 0x80, 0x10])],
  ])('decode %s like the generated decoder', (_, bytes) => {
    const entry = Uint8Array.from(bytes)
    const expected = decodeEntryPayload(Buffer.concat([UNKNOWN, entry]))
    expect(decodeEntryPayload(entry)).toEqual(expected)
  })

  describe.each(inOrder)('$name', ({ message, encode, decode }) => {
    const asGenerated = (bytes: Uint8Array): void => {
      const expected = outcome(decode, Buffer.concat([UNKNOWN, bytes]))
      expect(outcome(decode, bytes)).toEqual(expected)
    }

    test('decode or refuse corrupt bytes like the generated decoder', () => {
      fc.assert(
        fc.property(message, fc.nat(), fc.nat(255), (value, place, byte) => {
          const broken = encode(value).slice()
          broken[place % broken.length] = byte
          asGenerated(broken)
        }),
        { numRuns: 2000 },
      )
    })

    test('decode repeated fields like the generated decoder', () => {
      fc.assert(
        fc.property(message, message, (one, two) => {
          asGenerated(Buffer.concat([encode(one), encode(two)]))
        }),
      )
    })
  })
})

describe('byte fields', () => {
  const payload = encodeEntryPayload({
    logClockMs: 1,
    body: {
      kind: 'fragment',
      value: { database: 1, term: 1, commitId: 1, ordinal: 0, pages: new Uint8Array([1, 2, 3]) },
    },
  })

  test('are views of the frame and plain arrays, whose slice() copies', () => {
    const frame = Buffer.from(payload)
    const { body } = decodeEntryPayload(frame)
    if (body.kind !== 'fragment') throw new Error(`a ${body.kind} came out of a part`)
    const { pages } = body.value
    expect(pages.buffer).toBe(frame.buffer)
    expect(Buffer.isBuffer(pages)).toBe(false)
    const copy = pages.slice()
    frame.fill(0)
    expect([...pages]).toEqual([0, 0, 0])
    expect([...copy]).toEqual([1, 2, 3])
  })
})

describe('a Raft message', () => {
  test('has all fields in the order of the Raft package, even if all are absent', () => {
    const empty = createMessage(MessageType.heartbeat, 0, 0, 0)
    const [decoded] = decodeRaftFrame(encodeRaftFrame({ group: 0, messages: [empty] })).messages
    expect(decoded).toStrictEqual(empty)
    expect(Object.keys(decoded ?? {})).toEqual(Object.keys(empty))
  })

  test('cannot be encoded if its entries do not follow its index', () => {
    const entries = [{ index: 7, term: 1, type: 0 as const, data: new Uint8Array(0) }]
    const message = { ...createMessage(MessageType.append, 1, 2, 1), index: 5, entries }
    expect(() => encodeRaftFrame({ group: 1, messages: [message] })).toThrow(/follow its index/)
  })
})

describe('numbers that are not safe integers', () => {
  test.each([-1, 1.5, NaN, Infinity, 2 ** 53])('%d is refused by encoders', (id) => {
    const body = { kind: 'status', value: {} } as const
    expect(() => encodeClientRequest({ id, group: 1, timeoutMs: 0, body })).toThrow(/safe integer/)
    const message = { ...createMessage(MessageType.append, 1, 2, 1), commit: id }
    expect(() => encodeRaftFrame({ group: 1, messages: [message] })).toThrow(/safe integer/)
  })
})

test.each([-1, 0.5, NaN, 2 ** 32])('%d is refused where 32 bits are sent', (ordinal) => {
  const pages = new Uint8Array(1)
  const value = { database: 1, term: 1, commitId: 1, ordinal, pages }
  const payload = { logClockMs: 1, body: { kind: 'fragment', value } } as const
  expect(() => encodeEntryPayload(payload)).toThrow(/has no 32 bits/)
})

test('an unpaired surrogate in SQL is replaced by U+FFFD', () => {
  const encoded = encodeStatement({ sql: "select '\ud800'", parameters: NO_PARAMETERS })
  expect(decodeStatement(encoded).sql).toBe("select '\ufffd'")
})

test('the configuration of protobufjs is not changed for other modules', () => {
  const encoded = generated.RequestKey.encode({ session: 2 ** 40 }).finish()
  const { session, sequenceNumber } = generated.RequestKey.decode(encoded)
  expect(session).toEqual(Long.fromNumber(2 ** 40, true))
  expect(sequenceNumber).toEqual(Long.fromNumber(0, true))
})

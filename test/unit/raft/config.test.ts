import { InvalidConfigError } from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { Single, type SingleOptions } from './support/single.ts'

describe('the constructor refuses invalid options', () => {
  test.each<[string, SingleOptions]>([
    [
      'an election timeout that is not longer than a heartbeat',
      { electionTicks: 3, heartbeatTicks: 3 },
    ],
    ['no heartbeat', { heartbeatTicks: 0 }],
    ['no election timeout', { electionTicks: 0 }],
    ['no messages in flight', { maxInflightMessages: 0 }],
    [
      'fewer bytes in flight than one message may have',
      { maxBytesPerMessage: 100, maxInflightBytes: 99 },
    ],
    ['no uncommitted bytes', { maxUncommittedBytes: 0 }],
    ['no appends in flight', { maxAppendsInFlight: 0 }],
    ['a negative size', { maxCommittedBytesPerReady: -1 }],
    ['a size that is not a number', { maxBytesPerMessage: Number.NaN }],
  ])('%s', (_, options) => {
    expect(() => new Single(options)).toThrow(InvalidConfigError)
  })
})

import { isUint8Array } from 'node:util/types'
import { QuorumliteError } from '@quorumlite/wire'
import type { BeginOptions, ConnectOptions, OperationOptions, QueryOptions } from './options.ts'

type Checked = OperationOptions & QueryOptions & BeginOptions & Partial<ConnectOptions>

const LEVELS: readonly unknown[] = ['linearizable', 'session', 'stale']
const INTEGERS: readonly unknown[] = ['number', 'bigint', 'mixed']

/** Checks options before anything is sent. @throws QuorumliteError INVALID_ARGUMENT, which names the option */
export function checkOptions(options: Checked): void {
  if (typeof options !== 'object' || options === null)
    throw invalid('the options', 'an object', options)
  const { timeoutMs, outcomeGraceMs, maxStalenessMs, rowsBytesMax, signal } = options
  checkDuration('timeoutMs', timeoutMs)
  checkDuration('outcomeGraceMs', outcomeGraceMs)
  checkDuration('maxStalenessMs', maxStalenessMs)
  if (rowsBytesMax !== undefined && !(rowsBytesMax > 0)) {
    throw invalid('rowsBytesMax', 'a number above 0', rowsBytesMax)
  }
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw invalid('signal', 'an AbortSignal', signal)
  }
  const { consistency, integers, readFrom, position } = options
  if (consistency !== undefined && !LEVELS.includes(consistency)) {
    throw invalid('consistency', `one of ${LEVELS.join(', ')}`, consistency)
  }
  if (integers !== undefined && !INTEGERS.includes(integers)) {
    throw invalid('integers', `one of ${INTEGERS.join(', ')}`, integers)
  }
  if (readFrom !== undefined && !isReadFrom(readFrom)) {
    throw invalid('readFrom', "a node id, 'leader' or 'any'", readFrom)
  }
  if (position !== undefined) checkPosition(position)
}

function checkDuration(name: string, value: number | undefined): void {
  if (value !== undefined && !(value >= 0)) throw invalid(name, 'a number from 0', value)
}

/** @throws QuorumliteError INVALID_ARGUMENT */
export function checkPosition(position: unknown): void {
  const { group, timelineId, index } = (position ?? {}) as Record<string, unknown>
  if (isCount(group) && isCount(index) && isUint8Array(timelineId)) return
  throw invalid('a position', 'the position of a result or a client', position)
}

/** @throws QuorumliteError INVALID_ARGUMENT. Nodes would reject the handle again and again, until the time limit. */
export function checkHandle(handle: unknown): void {
  const { session, sequenceNumber } = (handle ?? {}) as Record<string, unknown>
  if (isCount(session) && session !== 0 && isCount(sequenceNumber) && sequenceNumber !== 0) return
  throw invalid('a handle', 'the session and sequence number of an OUTCOME_UNKNOWN error', handle)
}

function isReadFrom(value: unknown): boolean {
  return value === 'leader' || value === 'any' || (isCount(value) && value !== 0)
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

function invalid(name: string, expected: string, actual: unknown): QuorumliteError {
  const shown = typeof actual === 'object' ? 'another object' : `'${String(actual as string)}'`
  return new QuorumliteError('INVALID_ARGUMENT', `${name} must be ${expected}, not ${shown}`)
}

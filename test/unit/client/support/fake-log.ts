// The log that all fake nodes share.

import {
  encodeRecordedResult,
  errorToFailure,
  type LogPosition,
  QuorumliteError,
  type RecordedResult,
  type RequestKey,
} from '@quorumlite/wire'

export interface Recorded {
  readonly index: number
  readonly result: Uint8Array
}

interface FakeSession {
  floor: number
  readonly records: Map<number, Recorded>
}

export class FakeLog {
  timelineId: Uint8Array = new TextEncoder().encode('history-1')
  index = 100
  readonly sessions = new Map<number, FakeSession>()
  /** All executed statements, in order. */
  readonly executions: { readonly what: string; readonly key: RequestKey }[] = []
  /** The largest difference between a sequence number and the low watermark of its request. */
  widestWindow = 0

  position(index: number = this.index): LogPosition {
    return { timelineId: this.timelineId, index }
  }

  openSession(): number {
    const id = ++this.index
    this.sessions.set(id, { floor: 1, records: new Map() })
    return id
  }

  /** The recorded result of a sequence number. @throws the errors of a node */
  lookup({ session: id, sequenceNumber }: RequestKey): Recorded | undefined {
    const session = this.sessions.get(id)
    if (!session) throw new QuorumliteError('SESSION_EXPIRED', `there is no session ${id}`)
    if (sequenceNumber < session.floor) {
      throw new QuorumliteError('NUMBER_TOO_OLD', `${sequenceNumber} is below ${session.floor}`)
    }
    return session.records.get(sequenceNumber)
  }

  settle(key: RequestKey, result: RecordedResult): Recorded {
    const known = this.lookup(key)
    if (known) return known
    const recorded = { index: ++this.index, result: encodeRecordedResult(result) }
    const session = this.sessions.get(key.session)!
    session.records.set(key.sequenceNumber, recorded)
    this.widestWindow = Math.max(this.widestWindow, key.sequenceNumber - key.lowWatermark + 1)
    session.floor = Math.max(session.floor, key.lowWatermark)
    for (const number of session.records.keys()) {
      if (number < session.floor) session.records.delete(number)
    }
    return recorded
  }

  /** Executes a request, unless its sequence number has a result. */
  execute(key: RequestKey, statements: readonly string[]): Recorded {
    const known = this.lookup(key)
    if (known) return known
    const failed = statements.findIndex((statement) => statement.startsWith('fail'))
    if (failed >= 0) {
      const error = new QuorumliteError('SQL_ERROR', `near "${statements[failed]}": syntax error`, {
        details: { sqliteCode: 1, statementIndex: failed },
      })
      return this.settle(key, { kind: 'failure', value: errorToFailure(error) })
    }
    const results = statements.map((what) => {
      this.executions.push({ what, key })
      return {
        changes: 1,
        lastInsertRowid: rowid(this.executions.length),
        columns: [],
        rowCount: 0,
        cells: new Uint8Array(0),
      }
    })
    return this.settle(key, { kind: 'ok', value: { results } })
  }

  count(what: string): number {
    return this.executions.filter((execution) => execution.what === what).length
  }
}

/** An int32 cell. */
function rowid(value: number): Uint8Array {
  const cell = new Uint8Array(8)
  const view = new DataView(cell.buffer)
  view.setUint32(0, (4 << 3) | 1, true)
  view.setInt32(4, value, true)
  return cell
}

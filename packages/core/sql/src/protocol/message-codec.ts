// Binary encodings for the frequent messages between the replica and the SQL worker: those of
// reads, writes and transactions. All other messages use the structured clone.

import assert from 'node:assert'
import { COALESCED_WRITES_BYTES_MAX } from '@quorumlite/wire'
import type { MessageCodec, MessageReader } from '@quorumlite/runtime'
import type { SqlCommand, SqlReport } from './messages.ts'
import type { Executed, ExecutedAnswer } from './request-messages.ts'

/** Larger values are transferred or cloned instead of copied into the shared buffer. */
export const PACKED_BYTES_MAX: number = 16 * 1024
/**
 * The higher limit for a commit with the results of several requests. Cloning those results costs
 * more than copying the pages.
 */
const PACKED_COMMIT_BYTES_MAX = 256 * 1024
/**
 * Rows whose column names are longer than this in total are cloned, because encoding and decoding
 * the names would cost more.
 */
const PACKED_TEXT_UNITS_MAX = 1024

const Tag = {
  execute: 1,
  publishCommit: 2,
  applyCommit: 3,
  markApplied: 4,
  query: 5,
  executed: 6,
  applied: 7,
  rows: 8,
  step: 9,
  commit: 10,
  stepped: 11,
  beginEntry: 12,
  commitGrant: 13,
} as const

export const SQL_COMMAND_PACKING: MessageCodec<SqlCommand> = {
  encode(command, writer) {
    switch (command.kind) {
      case 'execute':
        if (command.statements.length > COALESCED_WRITES_BYTES_MAX || command.capture) return false
        writer.u8(Tag.execute)
        writer.number(command.requestId)
        writer.number(command.database)
        writer.number(command.timeoutMs ?? 0)
        writer.count(command.count)
        writer.bytes(command.statements)
        writer.number(command.stream ?? 0)
        writer.number(command.principal ?? 0)
        writer.flag(command.isAdmin === true)
        return true
      case 'publishCommit':
        writer.u8(Tag.publishCommit)
        writer.number(command.database)
        writer.number(command.speculation)
        return true
      case 'applyCommit':
        if (command.pages.length > PACKED_BYTES_MAX) return false
        writer.u8(Tag.applyCommit)
        writer.number(command.database)
        writer.bytes(command.pages)
        return true
      case 'beginEntry':
      case 'markApplied':
        writer.u8(Tag[command.kind])
        writer.number(command.index)
        return true
      case 'step':
        if (command.statement.length > PACKED_BYTES_MAX) return false
        writer.u8(Tag.step)
        writer.number(command.requestId)
        writer.number(command.transaction)
        writer.bytes(command.statement)
        return true
      case 'commit': {
        const { grant } = command
        if (grant && grant.logs.length > COALESCED_WRITES_BYTES_MAX) return false
        writer.u8(grant ? Tag.commitGrant : Tag.commit)
        writer.number(command.requestId)
        writer.number(command.transaction)
        if (grant) writer.bytes(grant.logs)
        if (grant) writer.flag(grant.keepsWriteLock)
        if (grant) writer.flag(grant.mayConflict === true)
        return true
      }
      case 'query': {
        const { requestId, database, statement, credit } = command
        if (statement.length > PACKED_BYTES_MAX || command.time || command.attach) return false
        writer.u8(Tag.query)
        writer.number(requestId)
        writer.number(database)
        writer.bytes(statement)
        writer.number(credit ?? UNLIMITED)
        writer.number(command.stream ?? 0)
        writer.number(command.principal ?? 0)
        writer.flag(command.isAdmin === true)
        return true
      }
      default:
        return false
    }
  },

  decode(reader) {
    const tag = reader.u8()
    switch (tag) {
      case Tag.execute:
        return {
          kind: 'execute',
          requestId: reader.number(),
          database: reader.number(),
          timeoutMs: reader.number() || undefined,
          count: reader.count(),
          statements: reader.bytes(),
          stream: reader.number() || undefined,
          principal: reader.number() || undefined,
          isAdmin: reader.flag() || undefined,
        }
      case Tag.publishCommit:
        return { kind: 'publishCommit', database: reader.number(), speculation: reader.number() }
      case Tag.applyCommit:
        return {
          kind: 'applyCommit',
          database: reader.number(),
          pages: reader.bytes(),
        }
      case Tag.beginEntry:
        return { kind: 'beginEntry', index: reader.number() }
      case Tag.markApplied:
        return { kind: 'markApplied', index: reader.number() }
      case Tag.step:
        return {
          kind: 'step',
          requestId: reader.number(),
          transaction: reader.number(),
          statement: reader.bytes(),
        }
      case Tag.commit:
        return { kind: 'commit', requestId: reader.number(), transaction: reader.number() }
      case Tag.commitGrant:
        return {
          kind: 'commit',
          requestId: reader.number(),
          transaction: reader.number(),
          grant: {
            logs: reader.bytes(),
            keepsWriteLock: reader.flag(),
            mayConflict: reader.flag(),
          },
        }
      default: {
        assert(tag === Tag.query, 'unknown command tag')
        const requestId = reader.number()
        const database = reader.number()
        const statement = reader.bytes()
        const credit = reader.number()
        const limit = credit === UNLIMITED ? {} : { credit }
        const stream = reader.number() || undefined
        const principal = reader.number() || undefined
        const isAdmin = reader.flag() || undefined
        return {
          kind: 'query',
          requestId,
          database,
          statement,
          stream,
          principal,
          isAdmin,
          ...limit,
        }
      }
    }
  },
}

export const SQL_REPORT_PACKING: MessageCodec<SqlReport> = {
  encode(report, writer) {
    switch (report.kind) {
      case 'executed':
        if (report.draft || !isSmallCommit(report)) return false
        writer.u8(Tag.executed)
        writer.number(report.requestId)
        writer.number(report.database)
        writer.number(report.epoch)
        writer.number(report.term)
        writer.number(report.speculation)
        writer.bytes(report.pages)
        writer.flag(report.tables !== undefined)
        if (report.tables !== undefined) writer.text(report.tables)
        writer.flag(report.isFragmented)
        writer.bytes(report.result)
        writer.count(report.others.length)
        for (const { requestId, result } of report.others) {
          writer.number(requestId)
          writer.bytes(result)
        }
        return true
      case 'applied':
        writer.u8(Tag.applied)
        writer.number(report.index)
        return true
      case 'stepped':
        if (report.result.length > PACKED_BYTES_MAX) return false
        writer.u8(Tag.stepped)
        writer.number(report.requestId)
        writer.bytes(report.result)
        writer.flag(report.isUnlocked ?? false)
        return true
      case 'rows':
        if (report.cells.length > PACKED_BYTES_MAX || !areShort(report.columns)) return false
        if (report.columnTypes && !areShort(report.columnTypes)) return false
        writer.u8(Tag.rows)
        writer.number(report.requestId)
        writer.number(report.index)
        writer.texts(report.columns)
        writer.flag(report.columnTypes !== undefined)
        if (report.columnTypes) writer.texts(report.columnTypes)
        writer.number(report.rowCount)
        writer.bytes(report.cells)
        writer.flag(report.last)
        return true
      default:
        return false
    }
  },

  decode(reader) {
    const tag = reader.u8()
    switch (tag) {
      case Tag.executed:
        return {
          kind: 'executed',
          requestId: reader.number(),
          database: reader.number(),
          epoch: reader.number(),
          term: reader.number(),
          speculation: reader.number(),
          pages: reader.bytes(),
          tables: reader.flag() ? reader.text() : undefined,
          isFragmented: reader.flag(),
          result: reader.bytes(),
          others: unpackAnswers(reader),
        }
      case Tag.applied:
        return { kind: 'applied', index: reader.number() }
      case Tag.stepped:
        return {
          kind: 'stepped',
          requestId: reader.number(),
          result: reader.bytes(),
          isUnlocked: reader.flag(),
        }
      default:
        assert(tag === Tag.rows, 'unknown report tag')
        return {
          kind: 'rows',
          requestId: reader.number(),
          index: reader.number(),
          columns: reader.texts(),
          columnTypes: reader.flag() ? reader.texts() : undefined,
          rowCount: reader.number(),
          cells: reader.bytes(),
          last: reader.flag(),
        }
    }
  },
}

/** The encoded credit of a query that has no limit. */
const UNLIMITED = 0

function isSmallCommit({ pages, result, others }: Executed): boolean {
  const bytesMax = others.length > 0 ? PACKED_COMMIT_BYTES_MAX : PACKED_BYTES_MAX
  return pages.length + result.length <= bytesMax && others.every(isSmallAnswer)
}

function isSmallAnswer({ result }: ExecutedAnswer): boolean {
  return result.length <= PACKED_BYTES_MAX
}

function unpackAnswers(reader: MessageReader): ExecutedAnswer[] {
  const answers: ExecutedAnswer[] = []
  for (let left = reader.count(); left > 0; left--) {
    answers.push({ requestId: reader.number(), result: reader.bytes() })
  }
  return answers
}

function areShort(texts: readonly string[]): boolean {
  let units = 0
  for (const text of texts) units += text.length
  return units <= PACKED_TEXT_UNITS_MAX
}

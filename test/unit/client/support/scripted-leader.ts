// Serves transactions on the nodes of a FakeCluster, and prints each of their requests. It has writers,
// write lock grants as a real leader has, but runs no SQL, and fails only when it is told to.

import {
  type ClientRequest,
  type ClientResponseBody,
  decodeStatement,
  decodeTransactionLogs,
  decodeWrites,
  encodeCells,
  encodeDescription,
  encodeStatementResult,
  type ErrorCode,
  errorToFailure,
  QuorumliteError,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import assert from 'node:assert'
import type { FakeCluster } from './fake-cluster.ts'
import type { FakeStream } from './fake-node.ts'

type Value<Kind> = Extract<ClientRequest['body'], { kind: Kind }>['value']

interface Call {
  readonly stream: FakeStream
  readonly request: ClientRequest
  /** The request as a transcript shows it. */
  readonly text: string
  readonly transaction?: number
  readonly serve: () => void
}

interface OpenTransaction {
  readonly stream: FakeStream
  /** The database whose writer it holds or waits for. */
  readonly writerOf: string | undefined
  /** Answers its BEGIN. Undefined once that has happened. */
  grant: (() => void) | undefined
  hasWritten: boolean
}

/** An error to answer with, or to keep the request until `release`, or to record it as not executed. */
export type Fault = ErrorCode | 'hold' | 'skip'

export class ScriptedLeader {
  /** In the order of their BEGINs. */
  readonly open = new Map<number, OpenTransaction>()
  /** Each applies to the next request whose text has this part. */
  readonly faults: { readonly part: string; readonly fault: Fault }[] = []
  /** The statements that have another result than at first. */
  readonly changed = new Set<string>()
  /** Counts the commits that have changed something. */
  sequence = 0
  databaseId = 1
  readonly #cluster: FakeCluster
  readonly #print: (line: string) => void
  readonly #ended = new Map<number, ErrorCode>()
  readonly #held: Call[] = []
  #lastTransaction = 0

  constructor(cluster: FakeCluster, print: (line: string) => void) {
    this.#cluster = cluster
    this.#print = print
    for (const node of cluster.nodes.values())
      node.script = (request, stream) => this.#onRequest(request, stream)
  }

  /** Answers the held request, and then those of its transaction that have waited behind it. */
  release(fault?: Fault): void {
    const [first, ...others] = this.#held.splice(0)
    assert(first, 'a request is held')
    this.#answer(first, fault)
    for (const call of others) this.#answer(call, undefined)
  }

  /** Ends a transaction, and tells its client at once. */
  end(transaction: number, code: ErrorCode): void {
    const value = { transaction, failure: errorToFailure(errorOf(code)) }
    this.open.get(transaction)!.stream.reply(0, { kind: 'transactionEnded', value })
    this.#ended.set(transaction, code)
    this.#close(transaction)
  }

  /** Forgets all transactions and held requests, as after the loss of the leadership or a connection. */
  forget(): void {
    this.open.clear()
    this.#held.length = 0
  }

  #onRequest(request: ClientRequest, stream: FakeStream): boolean {
    const described = this.#describe(request, stream)
    if (!described) return false
    const call = { ...described, request, stream }
    this.#print(`node ${stream.node.nodeId}: ${call.text}`)
    const index = this.faults.findIndex(({ part }) => call.text.includes(part))
    const isBehind = call.transaction && call.transaction === this.#held[0]?.transaction
    if (index >= 0) this.#answer(call, this.faults.splice(index, 1)[0]!.fault)
    else this.#answer(call, isBehind ? 'hold' : undefined)
    return true
  }

  #answer(call: Call, fault: Fault | undefined): void {
    const { stream, request, transaction = 0 } = call
    const { id, body } = request
    if (fault === 'hold') return void this.#held.push(call)
    const isMissing =
      (body.kind === 'step' || body.kind === 'commit') && !this.open.has(transaction)
    if (isMissing) fault ??= this.#ended.get(transaction) ?? 'TRANSACTION_LOST'
    if (!fault) return call.serve()
    if (fault !== 'skip') stream.fail(id, errorOf(fault))
    else if (body.kind === 'commit')
      stream.record(id, this.#cluster.log.settle(body.value.request, { kind: 'notExecuted' }))
    if (fault === 'TRANSACTION_ROLLED_BACK') this.#ended.set(transaction, fault)
    if (body.kind !== 'step' || /^(TRANSACTION_|CANCELLED|NOT?_LEADER|DIVERGED|CLOSED)/.test(fault))
      this.#close(transaction)
  }

  /** Returns undefined for the requests that transcripts leave out. */
  #describe(
    request: ClientRequest,
    stream: FakeStream,
  ): Omit<Call, 'stream' | 'request'> | undefined {
    const { id, body } = request
    const { kind, value } = body
    const serve = (): void => stream.serve(request)
    const isForLeader =
      kind === 'write' || kind === 'outcome' || (kind === 'begin' && !value.readOnly)
    if (isForLeader && !stream.node.isLeader) return undefined
    switch (kind) {
      case 'begin': {
        const transaction = ++this.#lastTransaction
        const text = `#${transaction} ${beginText(value)}`
        return { transaction, text, serve: () => this.#begin(transaction, value, stream, id) }
      }
      case 'step': {
        const { statement: given, transaction } = value
        const upload = 'upload' in given && Buffer.concat(stream.uploads.get(given.upload)!)
        const statement = decodeStatement(upload || (given as Uint8Array))
        const text = words(`#${transaction}`, statementText(statement), upload && '(uploaded)')
        return {
          transaction,
          text,
          serve: () => stream.reply(id, this.#step(transaction, statement)),
        }
      }
      case 'commit': {
        const { transaction } = value
        const text = `#${transaction} ${commitText(value)}`
        return { transaction, text, serve: () => this.#commit(value, stream, id) }
      }
      case 'rollback': {
        const { transaction, confirms, isMismatch } = value
        const text = words(
          `#${transaction} ROLLBACK`,
          confirms && 'and confirm',
          isMismatch && 'for a mismatch',
        )
        return { transaction, text, serve: () => this.#rollBack(value, stream, id) }
      }
      case 'query': {
        const statement = decodeStatement(value.statement)
        const text = words('QUERY', statementText(statement), consistencyText(value))
        const describe = (): void => stream.rows(id, ['description'], [[DESCRIPTION]], true)
        return { text, serve: statement.describe ? describe : serve }
      }
      case 'write':
        return { text: writeText(value), serve }
      case 'outcome': {
        // A real node refuses such a request, since it would delete the result that it asks for.
        const isInvalid = value.request.lowWatermark > value.request.sequenceNumber
        return { text: words('OUTCOME', isInvalid && 'below its own low watermark'), serve }
      }
      default:
        return undefined
    }
  }

  #begin(transaction: number, mode: Value<'begin'>, stream: FakeStream, id: number): void {
    const { readOnly, concurrent, database, durationMs = 0, snapshot } = mode
    const grant = (): void => {
      const { log, term, clock } = this.#cluster
      const { sequence, databaseId } = this
      const index = this.changed.has('snapshot') ? 1 : snapshot?.index
      const position = { ...log.position(index), term }
      const terms = {
        database: databaseId,
        sequence,
        durationMs,
        timeMs: clock.wallMs(),
        release: '',
      }
      const begun = { transaction, position, nodeId: stream.node.nodeId }
      stream.reply(id, { kind: 'begun', value: mode.keepsLog ? { ...begun, grant: terms } : begun })
    }
    const writerOf = readOnly || concurrent ? undefined : database
    this.open.set(transaction, { stream, writerOf, grant, hasWritten: false })
    this.#grantWriteLocks()
  }

  #step(transaction: number, statement: Statement): ClientResponseBody {
    this.open.get(transaction)!.hasWritten ||= isWrite(statement)
    const result = resultOf(statement, this.changed.has(statement.sql))
    return { kind: 'stepResult', value: encodeStatementResult(result) }
  }

  #commit({ transaction, request, grant }: Value<'commit'>, stream: FakeStream, id: number): void {
    const logs = grant ? decodeTransactionLogs(grant.logs) : []
    const statements = logs.flatMap((log) => log.statements.map(({ statement }) => statement))
    const statementIndex = statements.findIndex(({ sql }) => this.changed.has(sql))
    if (statementIndex >= 0) {
      const details = { statementIndex }
      stream.fail(id, new QuorumliteError('TRANSACTION_CONFLICT', '<mismatch>', { details }))
      return this.#close(transaction)
    }
    const hasChanged = this.open.get(transaction)!.hasWritten || statements.some(isWrite)
    if (hasChanged) this.sequence++
    const result = { kind: 'ok', value: { results: [], hasChanged } } as const
    stream.record(id, this.#cluster.log.settle(request, result))
    if (!grant?.keepsWriteLock) this.#close(transaction)
  }

  #rollBack({ transaction, confirms }: Value<'rollback'>, stream: FakeStream, id: number): void {
    const code = this.#ended.get(transaction) ?? 'TRANSACTION_LOST'
    const isLost = !this.open.has(transaction) && code !== 'TRANSACTION_ROLLED_BACK'
    if (confirms && isLost) return stream.fail(id, errorOf(code))
    stream.reply(id, { kind: 'done', value: { position: this.#cluster.log.position() } })
    this.#close(transaction)
  }

  #close(transaction: number): void {
    this.open.delete(transaction)
    this.#grantWriteLocks()
  }

  #grantWriteLocks(): void {
    const taken = new Set<string>()
    for (const transaction of this.open.values()) {
      const { writerOf, grant } = transaction
      if (writerOf && taken.has(writerOf)) continue
      if (writerOf) taken.add(writerOf)
      transaction.grant = undefined
      grant?.()
    }
  }
}

const DESCRIPTION = encodeDescription({
  columns: [],
  parameters: [':a'],
  readOnly: true,
  tables: undefined,
})

export function resultOf({ sql, describe }: Statement, isChanged = false): StatementResult {
  const columns = describe ? ['description'] : sql.startsWith('select') ? ['n'] : []
  const cells = encodeCells(columns.map(() => (describe ? DESCRIPTION : 1)))
  const changes = isChanged ? 2 : 1
  return { columns, cells, rowCount: columns.length, changes, lastInsertRowid: new Uint8Array() }
}

export function statementText({ sql, describe, parameters, rowsBytesMax = 0 }: Statement): string {
  const { length } = parameters.cells
  const limit = rowsBytesMax > 0 && rowsBytesMax < 1e6 && `(rows up to ${rowsBytesMax} bytes)`
  return words(describe && 'describe', sql.replaceAll('\n', '⏎'), length && '(parameters)', limit)
}

function isWrite({ sql }: Statement): boolean {
  return sql.startsWith('insert')
}

function errorOf(code: ErrorCode): QuorumliteError {
  const details = /^(SQL_ERROR|CONSTRAINT)/.test(code) ? { sqliteCode: 1 } : {}
  return new QuorumliteError(code, `<${code}>`, { details })
}

function beginText(mode: Value<'begin'>): string {
  const { database, readOnly, durationMs = 0, isDefaultDuration } = mode
  const isUsual =
    isDefaultDuration && (readOnly ? durationMs === 1 : Math.ceil(durationMs / 5_000) === 6)
  return words(
    'BEGIN',
    database !== 'main' && database,
    ...(['readOnly', 'concurrent', 'long', 'snapshot', 'attach'] as const).filter((it) => mode[it]),
    consistencyText(mode),
    !isUsual && `for ${Math.ceil(durationMs / 1000)} s`,
  )
}

function consistencyText({ consistency }: Value<'begin' | 'query'>): string | false {
  return consistency !== 'linearizable' && `(${consistency})`
}

function commitText({ grant }: Value<'commit'>): string {
  if (!grant) return 'COMMIT'
  const logs = decodeTransactionLogs(grant.logs).map(({ statements, rollsBack }) => {
    const texts = statements.map(({ statement }) => statement.sql)
    return `[${[...texts, ...(rollsBack ? ['ROLLBACK'] : [])].join(', ')}]`
  })
  const order = grant.predecessors !== 0 && `after ${grant.predecessors}`
  return words('COMMIT', ...logs, order, grant.keepsWriteLock && 'and keep the writer')
}

function writeText({ operation }: Value<'write'>): string {
  if (operation.kind !== 'execute') return operation.kind
  const { statements, foreignKeysOff, settingsOn = [] } = decodeWrites(operation.value)[0]!
  const texts = statements.map(statementText)
  const settings = [...settingsOn, ...(foreignKeysOff ? ['no foreign_keys'] : [])]
  return words('WRITE', texts.join(' | '), ...settings.map((name) => `(${name})`))
}

function words(...parts: (string | number | false | undefined)[]): string {
  return parts.filter(Boolean).join(' ')
}

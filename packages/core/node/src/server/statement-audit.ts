// The audit trail of statements. It is built from the requests and responses of a client stream, which
// every interface goes through. An audited principal gets no page cache, so it runs no SQL elsewhere.

import {
  type Attachment,
  type ClientRequestBody,
  decodeBatch,
  decodeStatement,
  decodeWrites,
  type EncodedWrites,
  isSessionPreamble,
  isValidDatabaseName,
  QuorumliteError,
  toBuffer,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { type AuditLog, isAdministrative, isRedirect } from './access/audit-log.ts'
import { forwardedAddress, type Login, SECRET_HOLDER } from './access/login-identity.ts'
import type { StatementEvents } from './access/statement-events.ts'
import { denialsIn, outcomesOf } from './access/statement-outcomes.ts'
import type { ObservedResponse, Responder, ResponseBody, ResponseObserver } from './responder.ts'

export interface StatementAuditOptions {
  readonly replica: Replica
  readonly login: Login
  readonly events: StatementEvents
  readonly log: AuditLog
  /** The content of an upload that no request has taken yet. */
  readonly peekUpload: (id: number) => Uint8Array | undefined
  /** Returns an open transaction, with the name of its database. */
  readonly findTransaction: (transaction: number) => { readonly name: string } | undefined
}

/** What a request asks for. */
interface Statements {
  readonly database: string | undefined
  readonly texts: readonly string[]
  readonly transaction?: number
  readonly forwardedFor?: string | undefined
  readonly attach?: readonly Attachment[] | undefined
  /** Set if the statement is only compiled, which is logged only if it fails. */
  readonly describe?: boolean | undefined
}

interface Watched extends Statements {
  readonly wasLeader: boolean
  /** The rows of a query that have been sent so far. */
  rows: number
  /** The results that are being sent in parts, by request id. */
  readonly parts: Map<number, Uint8Array>
}

/** Audits the statements of one client stream: all of an audited principal, otherwise the denied. */
export class StatementAudit implements ResponseObserver {
  readonly #options: StatementAuditOptions
  readonly #watched = new WeakMap<Responder, Watched>()
  /** The HTTP client that began each transaction. The driver's own rollbacks name none. */
  readonly #beganFor = new WeakMap<object, string | undefined>()
  #hasWatched = false
  /** The request that the gate is refusing. */
  #refused: ClientRequestBody | undefined

  constructor(options: StatementAuditOptions) {
    this.#options = options
  }

  /** @throws QuorumliteError TOO_MANY_REQUESTS if the events of earlier statements are behind */
  onRequest(responder: Responder): void {
    if (!this.#options.login.principal.audit) return
    const { kind } = responder.request
    const refusal = this.#options.events.refusal
    // A refused request has not run, and the driver sends it again, so it needs no event.
    const mayWait = kind === 'query' || kind === 'write' || kind === 'step'
    if (!refusal || !mayWait) return void this.#find(responder)
    this.#watch(responder, NOTHING)
    throw refusal
  }

  /** Fails a request that the gate has refused, and has logged if it is denied. */
  refuse(responder: Responder, cause: unknown): void {
    this.#refused = responder.request
    responder.fail(cause)
    this.#refused = undefined
  }

  onParts(responder: Responder, id: number, result: Uint8Array): void {
    this.#find(responder)?.parts.set(id, result)
  }

  onResponse(responder: Responder, { id, count, body, isLast }: ObservedResponse): void {
    const watched = this.#find(responder)
    if (!watched) return this.#logDenials(responder, body)
    if (body.kind === 'rows') watched.rows += body.value.rowCount
    if (!isLast) return
    const begun = body.kind === 'begun' && this.#options.findTransaction(body.value.transaction)
    if (begun) this.#beganFor.set(begun, responder.forwardedFor)
    if (watched.describe && body.kind !== 'failure') return
    if (!watched.wasLeader && isRedirect(body)) return
    // Each of several coalesced writes has one statement, and may get a response of its own.
    const first = id - responder.id
    const texts = responder.count > 1 ? watched.texts.slice(first, first + count) : watched.texts
    if (texts.length > 0) this.#record(responder, watched, texts, body, watched.parts.get(id))
  }

  #logDenials({ request, forwardedFor, database }: Responder, response: ResponseBody): void {
    const { login, log } = this.#options
    if (login.principal === SECRET_HOLDER) return
    for (const value of denialsIn(response)) {
      // The request gate has logged its own refusals, and logs administrative actions.
      if (isAdministrative(request) || this.#refused === request) return
      const details = database === undefined ? {} : { database: validName(database) }
      log.recordRequest(login, { body: request, forwardedFor }, { kind: 'failure', value }, details)
    }
  }

  /**
   * A request is also audited if the setting arrives while it runs, as on a follower that has to catch
   * up for a read.
   */
  #find(responder: Responder): Watched | undefined {
    const { audit } = this.#options.login.principal
    if (!audit && !this.#hasWatched) return undefined
    const watched = this.#watched.get(responder)
    if (watched || !audit) return watched
    const statements = this.#read(responder)
    return statements && this.#watch(responder, statements)
  }

  #watch(responder: Responder, statements: Statements): Watched {
    const wasLeader = this.#options.replica.raft.role === 'leader'
    const watched = { ...statements, wasLeader, rows: 0, parts: new Map() }
    this.#watched.set(responder, watched)
    this.#hasWatched = true
    return watched
  }

  /** Returns undefined for a request without SQL. A malformed statement has an empty text. */
  #read(responder: Responder): Statements | undefined {
    try {
      return this.#statementsOf(responder.request, responder)
    } catch (error) {
      if (error instanceof QuorumliteError) return { ...NOTHING, texts: [''] }
      throw error
    }
  }

  #statementsOf({ kind, value }: ClientRequestBody, responder: Responder): Statements | undefined {
    const { peekUpload, findTransaction } = this.#options
    const taken = { database: responder.database, texts: responder.uploadedSql ?? [''] }
    if (kind === 'query') {
      const { sql, describe } = decodeStatement(value.statement)
      return { database: value.database, attach: value.attach, texts: [sql], describe }
    }
    if (kind === 'begin')
      return { database: value.database, attach: value.attach, texts: ['BEGIN'] }
    if (kind === 'write') {
      const { operation } = value
      if (operation.kind === 'execute') return statementsOfWrites(operation.value)
      if (operation.kind !== 'executeUploaded') return undefined
      const upload = peekUpload(operation.value.upload)
      return upload ? statementsOfWrites(decodeBatch(upload)) : taken
    }
    if (kind !== 'step' && kind !== 'commit' && kind !== 'rollback') return undefined
    const { transaction } = value
    const open = findTransaction(transaction)
    const forwardedFor = open && this.#beganFor.get(open)
    const within = { transaction, forwardedFor, database: open?.name ?? responder.database }
    if (kind !== 'step') return { ...within, texts: [kind.toUpperCase()] }
    const { statement } = value
    const encoded = 'upload' in statement ? peekUpload(statement.upload) : statement
    if (!encoded) return { ...taken, ...within }
    const { sql, describe } = decodeStatement(encoded)
    return { ...within, texts: [sql], describe }
  }

  #record(
    responder: Responder,
    watched: Watched,
    texts: readonly string[],
    response: ResponseBody,
    parts: Uint8Array | undefined,
  ): void {
    const { login, events, replica } = this.#options
    const client = {
      principal: login.principal.name,
      ...(login.tokenId && { tokenId: login.tokenId }),
      peer: login.peer,
      address: forwardedAddress(login.address, responder.forwardedFor ?? watched.forwardedFor),
    }
    const number = response.kind === 'begun' ? response.value.transaction : watched.transaction
    const attached = watched.attach?.map(({ database }) => validName(database)).join()
    const common = {
      database: validName(watched.database),
      ...(attached && { attached }),
      ...(number && { transaction: `${replica.nodeId}.${responder.stream.id}.${number}` }),
    }
    const databases = [watched, ...(watched.attach ?? [])].flatMap(
      ({ database = '' }) => replica.state.databases.find(database)?.id ?? [],
    )
    const outcomes = outcomesOf(response, texts.length, parts)
    for (const [i, sql] of texts.entries()) {
      if (isSessionPreamble(sql)) continue
      const { rows, position, ...outcome } = outcomes[i]!
      const commit = position && {
        position: position.index,
        timeline: toBuffer(position.timelineId).toString('hex'),
      }
      const details = { ...common, rows: rows + watched.rows, ...commit }
      events.add({ ...client, sql, databases, details, ...outcome })
    }
  }
}

const NOTHING: Statements = { database: undefined, texts: [] }

function statementsOfWrites(writes: EncodedWrites): Statements {
  const texts = decodeWrites(writes).flatMap(({ statements }) => statements.map(({ sql }) => sql))
  return { database: writes.database, texts }
}

/** A request that is refused can have any text as a name, even a token. */
function validName(database: string = ''): string {
  return isValidDatabaseName(database) ? database : ''
}

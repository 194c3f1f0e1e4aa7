import {
  checkDatabaseName,
  decodeBatch,
  type ClientRequest,
  type ClientRequestBodies,
  type EncodedWrites,
  type EntryPayload,
  type KeepSessions,
  QuorumliteError,
  REQUEST_CLAIMS_VERSION,
  REQUEST_ID_CHARS_MAX,
  type RequestKey,
  requireClusterVersion,
  type WriteRequest,
  limitExceeded,
  peekMigrationLabels,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { type Respond, sessionExpired } from '../replica/writes/pending-writes.ts'
import type { WriteOperation } from '../replica/writes/write-operation-types.ts'
import type { TokenClock } from './access/token-clock.ts'
import { withNewFeedKey } from './access/feed-access.ts'
import { checkedAccessChange } from './access/check-access-change.ts'
import { authorizeWrite, needsWriteRole } from './access/authorization.ts'
import { hasAccess, type Login } from './access/login-identity.ts'
import { restrictWrites } from './access/restrict-statements.ts'
import { peekBatch } from './activity-sql.ts'
import type { CascadeGuard } from './cascade-guard.ts'
import { ImportHandler } from './import-handler.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { Uploads } from './quotas/uploads.ts'
import { checkedFleetChange } from './fleet/index.ts'
import {
  bytesOfCaptureRequest,
  checkedCaptureRequest,
  checkRequestKey,
  checkedSizeLimit,
} from './request-validation.ts'
import { DONE, type Responder, type ResponseBody } from './responder.ts'

type Body = Extract<
  ClientRequest['body'],
  {
    kind:
      | 'openSession'
      | 'keepSessions'
      | 'closeSession'
      | 'claimRequest'
      | 'write'
      | 'outcome'
      | 'importChunk'
  }
>

const SESSION_TTL_MS_MIN = 10_000
const SESSION_TTL_MS_MAX = 24 * 3_600_000
const SESSION_TTL_MS_DEFAULT = 10 * 60_000

/** Handles the sessions and writes of one client stream, and the files that it uploads. */
export class WriteHandler {
  readonly #replica: Replica
  readonly #uploads: Uploads
  readonly #quotas: ClientQuotas
  readonly #login: Login
  readonly #tokenClock: TokenClock
  readonly #imports: ImportHandler
  readonly #cascades: CascadeGuard

  constructor(
    replica: Replica,
    uploads: Uploads,
    quotas: ClientQuotas,
    login: Login,
    tokenClock: TokenClock,
    cascades: CascadeGuard,
  ) {
    this.#cascades = cascades
    this.#replica = replica
    this.#uploads = uploads
    this.#quotas = quotas
    this.#login = login
    this.#tokenClock = tokenClock
    this.#imports = new ImportHandler(replica, uploads)
  }

  handle(body: Body, timeoutMs: number, responder: Responder): void {
    switch (body.kind) {
      case 'write':
        return this.#write(body.value, timeoutMs, responder)
      case 'outcome':
        return this.#submit(body.value.request, { kind: 'outcome' }, responder)
      case 'importChunk':
        return this.#imports.append(body.value, responder)
      case 'openSession':
        return this.#openSession(body.value.ttlMs, responder)
      case 'keepSessions':
        return this.#keepSessions(body.value, responder)
      case 'claimRequest':
        return this.#claim(body.value, responder)
      case 'closeSession':
        return this.#propose({ kind: 'closeSession', value: body.value }, responder)
    }
  }

  #write({ request, operation }: WriteRequest, timeoutMs: number, responder: Responder): void {
    // Both paths take their upload synchronously, because the client may reuse the number of the
    // upload after the response.
    if (operation.kind !== 'import')
      return this.#submit(request, this.#toOperation(operation, timeoutMs, responder), responder)
    const respond = respondWith(this.#replica, responder)
    this.#imports
      .run(request, operation.value, timeoutMs, responder, respond)
      .catch((cause: unknown) => responder.fail(cause))
  }

  #toOperation(
    operation: Exclude<WriteRequest['operation'], { kind: 'import' }>,
    timeoutMs: number,
    responder: Responder,
  ): WriteOperation {
    const origin = responder.stream
    switch (operation.kind) {
      case 'execute': {
        const writes = this.#mark(operation.value)
        return { kind: 'execute', writes, timeoutMs, origin }
      }
      case 'executeUploaded': {
        const batch = this.#uploads.take(operation.value.upload, responder)
        const writes = decodeBatch(batch)
        const refusal = authorizeWrite(this.#login.principal, { kind: 'execute', value: writes })
        if (refusal) throw refusal
        origin.attribute(responder, writes.database, 'writes', batch.length)
        responder.uploadedSql = peekBatch(writes.statements)
        responder.migrations = peekMigrationLabels(writes.statements)
        const marked = this.#mark(writes)
        if (marked !== writes) return { kind: 'execute', writes: marked, timeoutMs, origin }
        return { kind: 'execute', writes, timeoutMs, origin, upload: batch.buffer }
      }
      case 'configureChanges':
      case 'trimChanges':
      case 'storeCursor': {
        const capture = checkedCaptureRequest(operation)
        const writes = { database: capture.value.database, count: 1, statements: new Uint8Array(0) }
        origin.attribute(responder, writes.database, 'writes', bytesOfCaptureRequest(capture))
        return { kind: 'execute', writes, capture, timeoutMs, origin }
      }
      case 'createDatabase': {
        const { name, ifNotExists } = operation.value
        checkDatabaseName(name)
        return { kind: 'createDatabase', name, ifNotExists, origin }
      }
      case 'copyDatabase':
        checkDatabaseName(operation.value.source)
        checkDatabaseName(operation.value.name)
        return { kind: 'copyDatabase', ...operation.value, origin }
      case 'setSizeLimit':
        return { kind: 'setSizeLimit', ...checkedSizeLimit(operation.value), origin }
      case 'changeAccess': {
        const change = checkedAccessChange(operation.value, this.#tokenClock, this.#replica.state)
        return { kind: 'changeAccess', change: withNewFeedKey(change, this.#replica), origin }
      }
      case 'changeFleet': {
        const change = checkedFleetChange(operation.value, this.#tokenClock, this.#replica.state)
        if (change.kind !== 'changeFleetAccess') return { kind: 'changeFleet', change, origin }
        const value = withNewFeedKey(change.value, this.#replica)
        return { kind: 'changeFleet', change: { ...change, value }, origin }
      }
      case 'putCommit':
        return { kind: 'putCommit', ...operation.value, origin }
      case 'dropDatabase':
        checkDatabaseName(operation.value.name)
        return { kind: 'dropDatabase', ...operation.value, origin }
    }
  }

  #mark(writes: EncodedWrites): EncodedWrites {
    return this.#cascades.markWrites(this.#login, restrictWrites(this.#login.principal, writes))
  }

  #submit(request: RequestKey, operation: WriteOperation, responder: Responder): void {
    checkRequestKey(request, operation.kind === 'execute' ? operation.writes.count : 1)
    if (operation.kind === 'execute' && !operation.capture) {
      const { database, count } = operation.writes
      // A repeated request gets the outcome of its first copy, and adds no work.
      if (this.#replica.writes.areNew(request, count))
        this.#quotas.admission.admit('write', database, operation.timeoutMs ?? 0, responder)
    }
    this.#replica.writes.submit(request, operation, respondWith(this.#replica, responder))
  }

  #openSession(requestedTtlMs: number, responder: Responder): void {
    const { reads } = this.#replica
    const wanted = requestedTtlMs === 0 ? SESSION_TTL_MS_DEFAULT : requestedTtlMs
    const ttlMs = Math.min(SESSION_TTL_MS_MAX, Math.max(SESSION_TTL_MS_MIN, wanted))
    this.#quotas.sessions.open(this.#login.peer, this.#login.principal.id, ttlMs).then(
      ({ session, index }) => {
        const position = reads.positionAt(index)
        responder.send({ kind: 'sessionOpened', value: { session, ttlMs, position } })
      },
      (cause: unknown) => responder.fail(cause),
    )
  }

  #keepSessions(value: KeepSessions, responder: Responder): void {
    const { state, limits, writes } = this.#replica
    const { sessions: ids, lowWatermarks } = value
    const count = Math.max(ids.length, lowWatermarks.length)
    if (count > limits.keptSessionsMax) {
      const message = `too many sessions in one request: expected at most ${limits.keptSessionsMax}, got ${count}`
      throw limitExceeded('INVALID_ARGUMENT', 'keptSessionsMax', message)
    }
    const requireSessions = (): void => {
      const session = ids.find((id) => !state.sessions.has(id))
      if (session !== undefined) throw sessionExpired({ session })
    }
    if (writes.isOpen) requireSessions()
    // Sessions expire only when an entry is applied, so this very entry may expire an overdue one.
    this.#propose({ kind: 'keepSessions', value }, responder, requireSessions)
  }

  #claim({ id, nonce, database }: ClientRequestBodies['claimRequest'], responder: Responder): void {
    const { state, writes } = this.#replica
    if (id.length > REQUEST_ID_CHARS_MAX) {
      const message = `request ID too long: expected at most ${REQUEST_ID_CHARS_MAX} characters`
      throw new QuorumliteError('INVALID_ARGUMENT', message)
    }
    // A reader's request changes nothing, and a reader must not be able to fill the log.
    const { principal, tokenId = '' } = this.#login
    const mayWrite = database ? hasAccess(principal, 'write', database) : !needsWriteRole(principal)
    if (!mayWrite) return responder.send(DONE)
    const value = { token: tokenId, id, nonce }
    const requireFirst = (): void => {
      if (state.claims.isTaken(value))
        throw new QuorumliteError('OUTCOME_UNKNOWN', 'a request with this ID has already begun')
    }
    if (writes.isOpen) {
      requireClusterVersion(state, REQUEST_CLAIMS_VERSION, 'request IDs')
      // A gateway whose route is stale must claim in the same cluster as all others.
      if (state.fleet && database && !state.databases.find(database))
        throw state.databases.whyAbsent(database)
      requireFirst()
    }
    this.#propose({ kind: 'claimRequest', value }, responder, requireFirst)
  }

  /** `verify` runs when the entry is applied, and fails the request if it throws. */
  #propose(body: EntryPayload['body'], responder: Responder, verify?: () => void): void {
    const { writes, reads } = this.#replica
    writes
      .proposeInternal(body)
      .then((index) => {
        verify?.()
        responder.send({ kind: 'done', value: { position: reads.positionAt(index) } })
      })
      .catch((cause: unknown) => responder.fail(cause))
  }
}

/** Returns a callback that sends the outcomes of writes to the client. */
export function respondWith(replica: Replica, responder: Responder): Respond {
  return (outcome, position) => {
    const target = position === undefined ? responder : responder.at(position)
    if (outcome.kind === 'failure') return target.fail(outcome.error)
    const { index, result, onSent } = outcome
    const count = target.count > 1 ? target.count : 0
    const toBody = (bytes: Uint8Array): ResponseBody => ({
      kind: 'writeResult',
      value: { position: replica.reads.positionAt(index), result: bytes, count },
    })
    const send = (): void => target.sendResult({ result, toBody, onSent })
    // The write is committed, so a remote client need not wait until the SQL worker has published
    // it. A client in this process does wait: it can read the databases of the node directly
    // (`db.local`), and expects to find its writes there.
    if (!target.isInProcess) return send()
    replica.published.whenPublished(index, send, { deadlineMs: Infinity, expire: send })
  }
}

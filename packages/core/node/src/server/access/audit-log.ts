import type { Clock } from '@quorumlite/runtime'
import { type Channel, tokenIdOf } from '@quorumlite/transport'
import {
  type ClientRequest,
  type ClientRequestBody,
  type ClientResponseBody,
  currentCode,
  decodeRecordedResult,
  type FleetChange,
  looksLikeKey,
  type WriteOperation,
} from '@quorumlite/wire'
import { toAuditEvent, type AuditFacts } from '../../api/audit-event.ts'
import type { AuditEvent, NodeEventListener } from '../../api/events.ts'
import type { Counter, MetricFamily, MetricRegistry } from '../../monitoring/metric-registry.ts'
import { forwardedAddress, type Login } from './login-identity.ts'

const LOGIN_FAILURES = [
  'wrong_secret',
  'unknown_token',
  'wrong_proof',
  'expired_token',
  'used_token',
  'incomplete',
] as const

/** Why a handshake has failed. The reason goes to the audit log, and never to the client. */
export interface LoginFailure {
  readonly reason: (typeof LOGIN_FAILURES)[number]
  readonly tokenId?: string
  readonly principal?: string
}

type Act = Pick<AuditEvent, 'action' | 'details'>
type Outcome = Pick<AuditEvent, 'outcome' | 'code'>

/**
 * At most this many refusals of one principal become events in each period. Further ones are only
 * counted, so that they cannot fill a log.
 */
const REFUSAL_EVENTS_MAX = 10
const REFUSAL_PERIOD_MS = 10_000
const DETAIL_CHARS_MAX = 128

/**
 * The kinds of request that are audited only if they are refused. Every other kind is always
 * audited as an administrative action, including any kind that is added later.
 */
const ROUTINE = new Set<ClientRequestBody['kind'] | WriteOperation['kind']>([
  'execute',
  'executeUploaded',
  'storeCursor',
  'query',
  'begin',
  'step',
  'fetchPages',
  'commit',
  'rollback',
  'openSession',
  'keepSessions',
  'closeSession',
  'claimRequest',
  'outcome',
  'cancel',
  'importChunk',
  'waitFor',
  'checkTerm',
  'status',
  'metrics',
  'statements',
  'explainStatements',
  'listDatabases',
  'listAccess',
  'locate',
  // A move sends thousands of these. Its changes of placement are audited.
  'putCommit',
  'activity',
  'tokenUses',
  'reportArchive',
  'reportForeignKeys',
  // A stopping node repeats this until the policy has acted, which records its changes of roles.
  'handOverVotes',
  // A purge sends these repeatedly. Only `beginPurge`, and the round that finds the purge complete,
  // are audited.
  'purge',
  'purgeNode',
])

/** Fields that describe how a request is transferred, not what it does. */
const TRANSFER_FIELDS = new Set([
  'window',
  'upload',
  'count',
  'consistency',
  'stalenessMaxMs',
  'createdAtMs',
  'nonce',
])

export function isAdministrative({ kind, value }: ClientRequestBody): boolean {
  if (kind === 'commits') return value.pages
  if (
    kind === 'write' &&
    value.operation.kind === 'changeFleet' &&
    isProgress(value.operation.value)
  )
    return false
  return !ROUTINE.has(kind === 'write' ? value.operation.kind : kind)
}

/**
 * A mirror records its progress after each commit, and the controller records the clusters'
 * progress.
 */
function isProgress({ kind, value }: FleetChange): boolean {
  return kind === 'observe' || (kind === 'changePlacement' && value.placement?.state === 'mirror')
}

/** Emits all audit events of a node, and counts refusals. */
export class AuditLog {
  readonly #clock: Clock
  readonly #onEvent: NodeEventListener
  readonly #loginFailures: MetricFamily<Counter>
  readonly #denials: Counter
  /**
   * The number of refusals of each principal in the current period. Its cancellations are counted
   * under a separate key.
   */
  readonly #counts = new Map<string, number>()
  #periodEndMs = -Infinity

  constructor(clock: Clock, metrics: MetricRegistry, onEvent: NodeEventListener) {
    this.#clock = clock
    this.#onEvent = onEvent
    this.#loginFailures = metrics.counter(
      'authentication_failures_total',
      'Number of failed client and node handshakes, by reason.',
    )
    for (const reason of LOGIN_FAILURES) this.#loginFailures.with({ reason })
    this.#denials = metrics
      .counter(
        'denied_requests_total',
        'Number of requests denied because the principal did not have the required role.',
      )
      .with()
  }

  /** Records a request with its last response. */
  recordRequest(
    { principal, tokenId, peer, address }: Login,
    { body: request, forwardedFor }: Pick<ClientRequest, 'body' | 'forwardedFor'>,
    response: ClientResponseBody,
    context?: Act['details'],
  ): void {
    const outcome = outcomeOf(response)
    if (outcome.outcome === 'denied') this.#denials.add()
    // Cancelling is the only audited action that needs no role, so its events are rate-limited like
    // refusals.
    else if (request.kind === 'cancelActivity' && !administersAny(principal)) {
      if (!this.#admits(`${principal.name} cancels`)) return
    }
    const { action, details } = describe(request)
    this.record({
      principal: principal.name,
      ...(tokenId && { tokenId }),
      peer,
      address: forwardedAddress(address, forwardedFor),
      action,
      details: { ...context, ...details },
      ...outcome,
    })
  }

  recordLoginFailure(
    { remotePeer: peer, remoteAddress: address }: Pick<Channel, 'remotePeer' | 'remoteAddress'>,
    { reason, tokenId, principal = '(unknown)' }: LoginFailure,
    forwardedFor?: string,
  ): void {
    this.#loginFailures.with({ reason }).add()
    if (reason === 'incomplete') return
    this.record({
      principal,
      ...(tokenId && { tokenId: printable(tokenId) }),
      peer,
      address: forwardedAddress(address, forwardedFor),
      action: 'authenticate',
      details: { reason },
      outcome: 'denied',
      code: 'AUTHENTICATION_FAILED',
    })
  }

  record(facts: AuditFacts): void {
    if (facts.outcome === 'denied' && !this.#admits(facts.principal)) return
    this.#onEvent(toAuditEvent(facts))
  }

  #admits(source: string): boolean {
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#periodEndMs) {
      this.#counts.clear()
      this.#periodEndMs = nowMs + REFUSAL_PERIOD_MS
    }
    const count = (this.#counts.get(source) ?? 0) + 1
    this.#counts.set(source, count)
    return count <= REFUSAL_EVENTS_MAX
  }
}

function administersAny({ grants }: Login['principal']): boolean {
  return [...grants.values()].includes('admin')
}

/**
 * Returns the action and details of a request for its audit event. The details are its strings,
 * numbers and booleans. Statements and keys are bytes, and so are left out.
 */
function describe(request: ClientRequestBody): Act {
  const operation = request.kind === 'write' ? request.value.operation : request
  const change = operation.kind === 'changeFleet' ? operation.value : operation
  const isAccess = change.kind === 'changeAccess' || change.kind === 'changeFleetAccess'
  const act = isAccess ? change.value : change
  const details: Record<string, string | number | boolean> = {}
  for (const [name, value] of Object.entries(act.value)) {
    if (TRANSFER_FIELDS.has(name)) continue
    if (typeof value === 'string') details[name] = printable(value)
    else if (typeof value === 'number' || typeof value === 'boolean') details[name] = value
  }
  if (act.kind === 'configureChanges') details['enabled'] = act.value.settings !== undefined
  if (act.kind === 'changePlacement') details['state'] = act.value.placement?.state ?? 'dropped'
  // The id is computed from the token, because the request may claim a different one.
  if (act.kind === 'createToken') details['id'] = tokenIdOf(act.value)
  return { action: act.kind, details }
}

/** Whether the response only sends the client to the leader. */
export function isRedirect({ kind, value }: ClientResponseBody): boolean {
  return kind === 'failure' && (value.code === 'NOT_LEADER' || value.code === 'NO_LEADER')
}

export function outcomeOf(response: ClientResponseBody): Outcome {
  if (response.kind === 'failure') {
    const { retryable } = response.value
    const code = currentCode(response.value.code)
    if (code === 'PERMISSION_DENIED') return { outcome: 'denied', code }
    return {
      outcome: retryable || code === 'CLOSED' || code === 'REMOVED' ? 'unknown' : 'failed',
      code,
    }
  }
  if (response.kind === 'cancelOutcome' && response.value.outcome !== 'cancelled')
    return { outcome: response.value.outcome === 'finished' ? 'failed' : 'unknown' }
  // The result is empty if it was large and has been sent in parts. Such a result is never a
  // failure.
  const encoded = response.kind === 'writeResult' ? response.value.result : undefined
  const result = encoded?.length ? decodeRecordedResult(encoded) : undefined
  if (result?.kind === 'failure') return { outcome: 'failed', code: currentCode(result.value.code) }
  if (result?.kind === 'notExecuted') return { outcome: 'failed', code: 'NOT_EXECUTED' }
  return { outcome: 'succeeded' }
}

/**
 * Shortens and sanitizes a text from a client, so that it cannot forge log lines, or put a token
 * into the log by mistake.
 */
function printable(text: string): string {
  const start = text.slice(0, DETAIL_CHARS_MAX)
  return looksLikeKey(start) ? '(hidden)' : start.replaceAll(/[^ -~]/g, '?')
}

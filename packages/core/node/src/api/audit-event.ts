import type { AuditEvent } from './events.ts'

export type AuditFacts = Omit<AuditEvent, 'kind' | 'message'>

/** Builds an audit event from its facts, with a `message` that sums them up in one log line. */
export function toAuditEvent(facts: AuditFacts): AuditEvent {
  const { principal, address, action, details, outcome, code } = facts
  const act = [
    action,
    ...Object.entries(details).map(([name, value]) => `${name}=${JSON.stringify(value)}`),
  ].join(' ')
  const message = `${act} by ${principal}: ${outcome}${code ? ` (${code})` : ''}${address && `, from ${address}`}`
  return { kind: 'audit', message, ...facts }
}

/**
 * Builds the audit event for an action on the files or options of a node, such as a key rotation.
 * No client has logged in for it, so its principal is `(local)`.
 */
export function toLocalAuditEvent(action: string, details: AuditEvent['details']): AuditEvent {
  return toAuditEvent({
    principal: '(local)',
    peer: '',
    address: '',
    action,
    details,
    outcome: 'succeeded',
  })
}

import type { AuditEvent } from './events.ts'

export type AuditFacts = Omit<AuditEvent, 'kind' | 'message'>

/** Adds the line for the log. */
export function toAuditEvent(facts: AuditFacts): AuditEvent {
  const { principal, address, action, details, outcome, code } = facts
  const act = [
    action,
    ...Object.entries(details).map(([name, value]) => `${name}=${JSON.stringify(value)}`),
  ].join(' ')
  const message = `${act} by ${principal}: ${outcome}${code ? ` (${code})` : ''}${address && `, from ${address}`}`
  return { kind: 'audit', message, ...facts }
}

/** An act on the files or options of a node, for which the operator has not logged in. */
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

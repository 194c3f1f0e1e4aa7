import {
  ALL_DATABASES,
  errorToFailure,
  QuorumliteError,
  type ClientResponseBody,
  type DatabaseList,
  type DatabaseState,
  type ErrorCode,
  type FleetState,
  type NodeStatus,
} from '@quorumlite/wire'
import type { Principal } from '../../replica/state-machine/access-table.ts'
import { hasRole } from './login-identity.ts'

/**
 * The messages of these errors describe the node and may name any database, so they are replaced.
 */
const NODE_ERRORS: readonly ErrorCode[] = [
  'DIVERGED',
  'NODE_FAILED',
  'STORAGE_DAMAGED',
  'STORAGE_LOST',
]
/** These fields of a placement may name other databases. */
const NO_TEXTS = { reason: undefined, copyOf: undefined }
const OUT_OF_SERVICE = 'the node is out of service'

/** Removes from a response what it says about databases that the principal may not read. */
export function redact(body: ClientResponseBody, principal: Principal): ClientResponseBody {
  if (principal.grants.has(ALL_DATABASES)) return body
  const { kind, value } = body
  switch (kind) {
    case 'databases':
      return { kind, value: redactList(value, principal) }
    case 'status':
      return { kind, value: redactStatus(value, principal) }
    case 'failure': {
      const code = NODE_ERRORS.find((each) => each === value.code)
      if (!code) return body
      return {
        kind,
        value: errorToFailure(
          new QuorumliteError(code, OUT_OF_SERVICE, { retryable: value.retryable }),
        ),
      }
    }
    default:
      return body
  }
}

function redactList(
  { fleet, load: _load, termStarts: _termStarts, ...list }: DatabaseList,
  principal: Principal,
): DatabaseList {
  const databases = readable(list.databases, principal)
  return { ...list, databases, fleet: fleet && redactFleet(fleet, principal) }
}

function redactFleet(fleet: FleetState, principal: Principal): FleetState {
  const globals = fleet.config.globals.filter((name) => hasRole(principal, 'read', name))
  return { ...fleet, config: { ...fleet.config, globals }, drops: [], observations: undefined }
}

function redactStatus(status: NodeStatus, principal: Principal): NodeStatus {
  const { failure, integrity, fleet } = status
  const databases = readable(status.databases, principal)
  return {
    ...status,
    databases,
    fleet: fleet && redactFleet(fleet, principal),
    limits: [],
    setAside: undefined,
    slowPaths: undefined,
    archive: undefined,
    archiveCheck: undefined,
    failure: failure && OUT_OF_SERVICE,
    integrity: { ...integrity, outOfService: integrity.outOfService && OUT_OF_SERVICE },
  }
}

function readable(databases: readonly DatabaseState[], principal: Principal): DatabaseState[] {
  return databases
    .filter(({ name }) => hasRole(principal, 'read', name))
    .map((it) => (it.placement ? { ...it, placement: { ...it.placement, ...NO_TEXTS } } : it))
}

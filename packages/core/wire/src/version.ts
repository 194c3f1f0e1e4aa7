import { malformed, NEWER_FORMAT_HINT, QuorumliteError, unknownFormat } from './errors.ts'
import type { AccessChange } from './messages/access.ts'
import type { ClientRequestBody, WriteOperation } from './messages/client-request.ts'
import type { FleetChange } from './messages/fleet.ts'

/** The highest protocol version of this code. */
export const PROTOCOL_VERSION = 9
/** The lowest one that it accepts from a peer. */
export const PROTOCOL_VERSION_MIN = 7

/** The formats that all members of a cluster have to understand. */
export interface ClusterFormats {
  /** Members speak at least this protocol version. Clients may speak an older one. */
  readonly protocol: number
  /** The format in which the replicated state is written. */
  readonly stateFormat: number
}

/**
 * The lowest cluster version at which a cluster runs. Stored data may have any lower one, which the
 * first leader raises.
 */
export const CLUSTER_VERSION_MIN = 5

/** The index is the cluster version. Rows are never changed or removed after their release. */
const CLUSTER_FORMATS: readonly ClusterFormats[] = [
  { protocol: 1, stateFormat: 2 },
  { protocol: 2, stateFormat: 3 },
  { protocol: 3, stateFormat: 4 },
  { protocol: 4, stateFormat: 5 },
  { protocol: 5, stateFormat: 6 },
  { protocol: 6, stateFormat: 7 },
  { protocol: 7, stateFormat: 8 },
  { protocol: 8, stateFormat: 9 },
  { protocol: 9, stateFormat: 10 },
]

/** From this cluster version on, the cluster keeps the IDs of the requests that must run only once. */
export const REQUEST_CLAIMS_VERSION = 8

/** From this cluster version on, every leader skips the keys of concurrent transactions. */
export const RESERVED_KEYS_VERSION = 7

/** From this cluster version on, a principal can have table grants and the audit setting. */
export const TABLE_GRANTS_VERSION = 7

/** From this cluster version on, revocations are stored, and there is the `write-data` role. */
export const REVOCATIONS_VERSION = 8

/** From this cluster version on, the state has the tokens that have left foreign keys off. */
export const FOREIGN_KEY_REPORTS_VERSION = 8

/** From this cluster version on, new access gets a key for its cursors of the change feed. */
export const FEED_KEYS_VERSION = 8

/** From this cluster version on, a draft can be adopted although its target has changed meanwhile. */
export const ONLINE_DRAFTS_VERSION = 8

/** From this cluster version on, every node knows decimal and time types. */
export const COLUMN_TYPES_VERSION = 8

/** The highest cluster version of this code. */
export const CLUSTER_VERSION: number = CLUSTER_FORMATS.length - 1

export interface VersionRange {
  readonly version: number
  readonly versionMin: number
}

export const OWN_VERSIONS: VersionRange = {
  version: PROTOCOL_VERSION,
  versionMin: PROTOCOL_VERSION_MIN,
}

/**
 * Returns the highest common version. Both sides compute the same. Throws PROTOCOL_VERSION if there
 * is none.
 */
export function negotiate(remote: VersionRange, own: VersionRange = OWN_VERSIONS): number {
  if (remote.versionMin < 1 || remote.version < remote.versionMin) {
    throw malformed(`invalid protocol version range ${remote.versionMin} to ${remote.version}`)
  }
  const version = Math.min(own.version, remote.version)
  if (version >= own.versionMin && version >= remote.versionMin) return version
  const older = remote.version < own.versionMin ? 'the remote peer' : 'this process'
  throw new QuorumliteError(
    'PROTOCOL_VERSION',
    `the remote peer supports protocol versions ${remote.versionMin} to ${remote.version}, ` +
      `but this process supports ${own.versionMin} to ${own.version}`,
    { hint: `Upgrade ${older}.` },
  )
}

/** @throws QuorumliteError FORMAT_VERSION if this code does not know the version */
export function formatsOf(clusterVersion: number): ClusterFormats {
  const formats = CLUSTER_FORMATS[clusterVersion]
  if (formats) return formats
  const message = `the cluster version is ${clusterVersion}, but this node only supports versions up to ${CLUSTER_VERSION}`
  throw new QuorumliteError('FORMAT_VERSION', message, { hint: NEWER_FORMAT_HINT })
}

/** @throws QuorumliteError FORMAT_VERSION if this code does not know the format */
export function clusterVersionOfState(format: number): number {
  const version = CLUSTER_FORMATS.findIndex(({ stateFormat }) => stateFormat === format)
  if (version >= 0) return version
  throw unknownFormat('the replicated state', format, formatsOf(CLUSTER_VERSION).stateFormat)
}

/**
 * Guards a feature that puts something into the log which older nodes cannot apply. The leader
 * calls it before it proposes.
 *
 * @throws QuorumliteError UPGRADE_REQUIRED
 */
export function requireClusterVersion(
  { clusterVersion }: { readonly clusterVersion: number },
  required: number,
  feature: string,
): void {
  if (clusterVersion >= required) return
  const message = `cluster version ${required} is required for ${feature}, but the cluster is at version ${clusterVersion}`
  throw new QuorumliteError('UPGRADE_REQUIRED', message)
}

/**
 * Returns the error for a node whose `protocol` is too old for a member of this cluster version;
 * undefined if it is recent enough.
 */
export function refuseOutdatedNode(
  clusterVersion: number,
  protocol: number,
): QuorumliteError | undefined {
  const required = formatsOf(clusterVersion).protocol
  if (protocol >= required) return undefined
  return new QuorumliteError(
    'PROTOCOL_VERSION',
    `the node is too old for cluster version ${clusterVersion}: it uses protocol version ${protocol}, but members require at least ${required}`,
    {
      hint: 'Run the same release of quorumlite as the other members. The cluster version cannot be lowered.',
    },
  )
}

/**
 * Checks that a node knows a request before it is sent. A node closes the stream at an unknown
 * request, which fails all other requests on it.
 *
 * @throws QuorumliteError UPGRADE_REQUIRED if a node that speaks `protocol` does not know the
 * request
 */
export function requireKnownRequest(
  body: ClientRequestBody,
  protocol: number,
  nodeId: number,
): void {
  const request = body.kind === 'write' ? body.value.operation : body
  const change = request.kind === 'changeFleet' ? request.value : request
  const isAccess = change.kind === 'changeAccess' || change.kind === 'changeFleetAccess'
  const kind =
    (isAccess && newAccessFeature(change.value)) || (isAccess ? change.value : change).kind
  if (protocol === PROTOCOL_VERSION || protocol >= (FIRST_PROTOCOL_OF[kind] ?? 0)) return
  const message = `node ${nodeId} is running an older release that does not support '${kind}' requests`
  throw new QuorumliteError('UPGRADE_REQUIRED', message)
}

/** Names what a change needs `REVOCATIONS_VERSION` for, if anything. */
export function newAccessFeature({
  kind,
  value,
}: AccessChange): 'write-data' | 'allTables' | undefined {
  if (kind === 'grant' && value.role === 'write-data') return value.role
  return kind === 'grantTable' && value.scope === 'allTables' ? value.scope : undefined
}

type RequestKind =
  | NonNullable<ReturnType<typeof newAccessFeature>>
  | ClientRequestBody['kind']
  | WriteOperation['kind']
  | FleetChange['kind']
  | AccessChange['kind']

/** The protocol version that introduced each request which `PROTOCOL_VERSION_MIN` does not have. */
const FIRST_PROTOCOL_OF: Readonly<Partial<Record<RequestKind, number>>> = {
  claimRequest: 9,
  statements: 8,
  explainStatements: 8,
  resetStatements: 8,
  checkTerm: 8,
  replayAhead: 8,
  reportForeignKeys: 8,
  grantTable: 8,
  revokeTable: 8,
  setAudit: 8,
  'write-data': 9,
  allTables: 9,
}

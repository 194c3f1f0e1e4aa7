import { malformed, QuorumliteError, unknownFormat } from './errors.ts'
import type { ClientRequestBody, WriteOperation } from './messages/client-request.ts'
import type { FleetChange } from './messages/fleet.ts'

/** The highest protocol version of this code. */
export const PROTOCOL_VERSION = 8
/** The lowest one that it accepts from a peer: that of the previous release. */
export const PROTOCOL_VERSION_MIN = 7

/** The formats that all members of a cluster have to understand. */
export interface ClusterFormats {
  /** Members speak at least this protocol version. Clients may speak an older one. */
  readonly protocol: number
  /** The format in which the replicated state is written. */
  readonly stateFormat: number
}

/** The lowest cluster version of this code. */
export const CLUSTER_VERSION_MIN = 5

/** One row for each cluster version, beginning with the lowest. Released rows never change. */
const CLUSTER_FORMATS: readonly ClusterFormats[] = [
  { protocol: 6, stateFormat: 7 },
  { protocol: 7, stateFormat: 8 },
  { protocol: 8, stateFormat: 9 },
]

/** The highest cluster version of this code. */
export const CLUSTER_VERSION: number = CLUSTER_VERSION_MIN + CLUSTER_FORMATS.length - 1

/**
 * A node applies its log by the rules of the version in its last checkpoint, so it needs a new
 * checkpoint after the version has risen. A spare gets no log, and so never writes one.
 */
const TOO_OLD_HINT =
  'Run release 0.5 on all nodes, without the clusterVersionMax limit, until `quorumlite status` shows cluster version 5 for each node. ' +
  'Then shut down each node gracefully, so that it writes a checkpoint at that version. For a spare, restart it with an empty data directory instead. ' +
  'Finally, upgrade to 0.6, and then to this release.'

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
  if (clusterVersion < CLUSTER_VERSION_MIN) {
    const message = `the cluster version is ${clusterVersion}, but this release requires at least ${CLUSTER_VERSION_MIN}`
    throw new QuorumliteError('FORMAT_VERSION', message, { hint: TOO_OLD_HINT })
  }
  const formats = CLUSTER_FORMATS[clusterVersion - CLUSTER_VERSION_MIN]
  if (formats) return formats
  const message = `the cluster version is ${clusterVersion}, but this node only supports ${CLUSTER_VERSION_MIN} to ${CLUSTER_VERSION}`
  throw new QuorumliteError('FORMAT_VERSION', message)
}

/** @throws QuorumliteError FORMAT_VERSION if this code does not know the format */
export function clusterVersionOfState(format: number): number {
  const known = CLUSTER_FORMATS.map(({ stateFormat }) => stateFormat)
  if (known.includes(format)) return known.indexOf(format) + CLUSTER_VERSION_MIN
  // Release 0.5 can upgrade only the format before the oldest known one.
  if (format !== Math.min(...known) - 1)
    throw unknownFormat('the replicated state', format, known.join(' or '))
  const message = `the replicated state has format ${format}, which predates cluster version ${CLUSTER_VERSION_MIN}`
  throw new QuorumliteError('FORMAT_VERSION', message, { hint: TOO_OLD_HINT })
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
  const { kind } = request.kind === 'changeFleet' ? request.value : request
  if (protocol === PROTOCOL_VERSION || protocol >= (FIRST_PROTOCOL_OF[kind] ?? 0)) return
  const message = `node ${nodeId} is running an older release that does not support '${kind}' requests`
  throw new QuorumliteError('UPGRADE_REQUIRED', message)
}

type RequestKind = ClientRequestBody['kind'] | WriteOperation['kind'] | FleetChange['kind']

/** The protocol version that introduced each request which `PROTOCOL_VERSION_MIN` does not have. */
const FIRST_PROTOCOL_OF: Readonly<Partial<Record<RequestKind, number>>> = {}

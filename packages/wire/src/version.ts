import * as pb from '../generated/messages.js'
import { decodeMessage } from './codecs/protobuf.ts'
import { malformed, QuorumliteError, unknownFormat } from './errors.ts'
import { DATABASE_PAGES_IN_MEMORY_MAX } from './limits.ts'
import type { ClientRequestBody, WriteOperation } from './messages/client-request.ts'

/** The highest protocol version of this code. */
export const PROTOCOL_VERSION = 5
/** The lowest one that it accepts from a peer. */
export const PROTOCOL_VERSION_MIN = 2

/** The formats that all members of a cluster have to understand. */
export interface ClusterFormats {
  /** Members speak at least this protocol version. Clients may speak an older one. */
  readonly protocol: number
  /** The format in which the replicated state is written. */
  readonly stateFormat: number
}

/** One row for each cluster version, beginning with version 1. Released rows never change. */
const CLUSTER_FORMATS: readonly ClusterFormats[] = [
  { protocol: 2, stateFormat: 3 },
  { protocol: 3, stateFormat: 4 },
  { protocol: 4, stateFormat: 5 },
  { protocol: 5, stateFormat: 6 },
]

/** The highest cluster version of this code. */
export const CLUSTER_VERSION: number = CLUSTER_FORMATS.length
/** The version of nodes and directories that state none. */
export const FIRST_CLUSTER_VERSION = 1

/** From this version on, only the disk limits the size of a commit and of a database. */
export const DRAFTS_CLUSTER_VERSION = 3

/** From this version on, entries have the time of their leader. */
export const ENTRY_TIMES_CLUSTER_VERSION = 3

/** From this version on, commits name the tables that they have written. */
export const WRITTEN_TABLES_CLUSTER_VERSION = 3

/** From this version on, every leader writes the change feed. */
export const CHANGE_FEED_CLUSTER_VERSION = 3

/** From this version on, the state records where each term began. */
export const TERM_STARTS_CLUSTER_VERSION = 4

/** From this version on, an entry can erase the recorded results of sessions, which a purge needs. */
export const PURGE_CLUSTER_VERSION = 4

/** From this protocol version on, nodes know concurrent transactions, and take a first statement right behind its BEGIN. */
export const CONCURRENT_TRANSACTIONS_PROTOCOL = 4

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
    throw malformed(`protocol versions ${remote.versionMin} to ${remote.version} are invalid`)
  }
  const version = Math.min(own.version, remote.version)
  if (version >= own.versionMin && version >= remote.versionMin) return version
  const older = remote.version < own.versionMin ? 'the other side' : 'this side'
  throw new QuorumliteError(
    'PROTOCOL_VERSION',
    `the other side speaks protocol versions ${remote.versionMin} to ${remote.version}, ` +
      `this side ${own.versionMin} to ${own.version}`,
    { hint: `Upgrade ${older}.` },
  )
}

/** @throws QuorumliteError FORMAT_VERSION if this code does not know the version */
export function formatsOf(clusterVersion: number): ClusterFormats {
  const formats = CLUSTER_FORMATS[clusterVersion - FIRST_CLUSTER_VERSION]
  if (formats) return formats
  const message = `the cluster has version ${clusterVersion}; this node supports up to ${CLUSTER_VERSION}`
  throw new QuorumliteError('FORMAT_VERSION', message)
}

/** @throws QuorumliteError FORMAT_VERSION if this code does not know the format */
export function clusterVersionOfState(format: number): number {
  const known = CLUSTER_FORMATS.map(({ stateFormat }) => stateFormat)
  if (known.includes(format)) return known.indexOf(format) + FIRST_CLUSTER_VERSION
  throw unknownFormat('the replicated state', format, known.join(' or '))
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
  const message = `cluster version ${required} is required for ${feature}, and the cluster has version ${clusterVersion}`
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
    `the node is too old for cluster version ${clusterVersion}: it speaks protocol ${protocol}, members need ${required}`,
    {
      hint: 'Run the same release of quorumlite as the other members. The cluster version cannot be lowered.',
    },
  )
}

/**
 * Checks that a node knows a request before it is sent. A node closes the stream at an unknown
 * request, which fails all other requests on it. The kind `describe` stands for a step of a
 * transaction that sets `describe`.
 *
 * @throws QuorumliteError UPGRADE_REQUIRED if a node that speaks `protocol` does not know the
 * request
 */
export function requireKnownRequest(
  body: ClientRequestBody | { readonly kind: 'describe' },
  protocol: number,
  nodeId: number,
): void {
  if (protocol === PROTOCOL_VERSION) return
  const kind = body.kind === 'describe' ? body.kind : kindOf(body)
  const hasNewRole = body.kind === 'changeRole' && !['voter', 'standby'].includes(body.value.role)
  const operation = body.kind === 'write' ? body.value.operation : undefined
  if (
    operation?.kind === 'setSizeLimit' &&
    operation.value.pagesMax > DATABASE_PAGES_IN_MEMORY_MAX
  ) {
    const message = `node ${nodeId} runs an older release, whose size limits are below 4 GiB`
    throw new QuorumliteError('UPGRADE_REQUIRED', message)
  }
  if (protocol >= Math.max(FIRST_PROTOCOL_OF[kind], hasNewRole ? 3 : 0)) return
  const message = `node ${nodeId} runs an older release, which does not know the request '${kind}'`
  throw new QuorumliteError('UPGRADE_REQUIRED', message)
}

type RequestKind =
  | Exclude<ClientRequestBody['kind'], 'write'>
  | WriteOperation['kind']
  | 'describe'
  | 'attach'

function kindOf(body: ClientRequestBody): RequestKind {
  if (body.kind === 'write') return body.value.operation.kind
  // An older node would ignore these fields, and run the statement.
  if ((body.kind === 'query' || body.kind === 'begin') && body.value.attach?.length) return 'attach'
  const describes =
    body.kind === 'query' && decodeMessage(pb.Statement, body.value.statement).describe
  return describes ? 'describe' : body.kind
}

/** The protocol version that introduced each request. */
const FIRST_PROTOCOL_OF: Readonly<Record<RequestKind, number>> = {
  openSession: 2,
  keepSessions: 2,
  closeSession: 2,
  query: 2,
  describe: 4,
  attach: 4,
  begin: 2,
  step: 2,
  commit: 2,
  rollback: 2,
  outcome: 2,
  cancel: 2,
  listDatabases: 2,
  status: 2,
  join: 2,
  changeRole: 2,
  removeNode: 2,
  transferLeadership: 2,
  importChunk: 2,
  waitFor: 2,
  export: 2,
  grantCredit: 2,
  execute: 2,
  createDatabase: 2,
  dropDatabase: 2,
  copyDatabase: 2,
  import: 2,
  executeUploaded: 2,
  setSizeLimit: 2,
  listAccess: 3,
  changeAccess: 3,
  metrics: 3,
  backup: 3,
  commits: 4,
  pages: 4,
  reportArchive: 4,
  setPolicy: 3,
  activity: 4,
  cancelActivity: 4,
  tokenUses: 4,
  configureChanges: 4,
  storeCursor: 4,
  trimChanges: 5,
  beginPurge: 5,
  purge: 5,
  purgeNode: 5,
}

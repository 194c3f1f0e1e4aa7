// The parts of a node's status and of a database list that a principal may see if it has no role on
// all databases. It must not learn the names of other databases, file paths or backup locations.

import type {
  DatabaseList,
  DatabaseState,
  FleetCluster,
  FleetState,
  IntegrityStatus,
  Member,
  NodeStatus,
  Placement,
  SnapshotProgress,
} from '@quorumlite/wire'
import { allowing, each, type Redaction, shown } from './field-allowlist.ts'
import { hasAccess, hasRole } from './login-identity.ts'

export const OUT_OF_SERVICE = 'the node is out of service'
const CONFLICT = 'the node has found conflicting data; an administrator can view the details'
const ZEROS = '0'.repeat(16)
const OBSTACLE = 'it requires attention from an administrator'

const redactPlacement = allowing<Placement>({
  ...shown([
    'state',
    'identity',
    'generation',
    'revision',
    'changedAtMs',
    'peer',
    'fence',
    'pinned',
    'feedIdentity',
    'force',
    'superseded',
  ]),
  progress: allowing(shown(['timeline', 'database', 'index', 'sequence', 'pages'])),
  // These may name other databases.
  reason: 'hidden',
  copyOf: 'hidden',
})

const redactDatabase = allowing<DatabaseState>({
  ...shown([
    'id',
    'name',
    'sequence',
    'checksum',
    'pageCount',
    'createdIndex',
    'family',
    'pagesMax',
    'provisional',
  ]),
  placement: redactPlacement,
})

const redactDatabases: Redaction<readonly DatabaseState[]> = (databases, principal) =>
  databases
    .filter(({ name }) => hasAccess(principal, 'read', name))
    // With the checksum of the pages, a principal could test guesses of hidden values.
    .map((it) => (hasRole(principal, 'read', it.name) ? it : { ...it, checksum: ZEROS }))
    .map((database) => redactDatabase(database, principal))

const redactFleetCluster = allowing<FleetCluster>({
  ...shown(['name', 'addresses', 'state', 'timeline', 'admission']),
  // The text may quote an error from the backup storage.
  obstacle: (text) => text && OBSTACLE,
})

const redactFleet = allowing<FleetState>({
  ...shown(['cluster', 'accessRevision', 'unconfirmedIndex', 'changedIndex', 'fencedAdmission']),
  config: allowing({
    ...shown(['revision', 'balance', 'foundedAtMs']),
    clusters: each(redactFleetCluster),
    globals: (names, principal) => names.filter((name) => hasAccess(principal, 'read', name)),
  }),
  drops: () => [],
  observations: 'hidden',
})

export const redactList: Redaction<DatabaseList> = allowing<DatabaseList>({
  ...shown(['databasePagesMax', 'clusterVersion']),
  position: allowing({
    ...shown(['timelineId', 'index', 'term']),
    termStart: allowing(shown(['index', 'timeMs'])),
  }),
  databases: redactDatabases,
  fleet: redactFleet,
  load: 'hidden',
  termStarts: 'hidden',
})

const redactMember = allowing<Member>({
  ...shown(['nodeId', 'peerId', 'storageId', 'addresses', 'name', 'entry', 'failureDomain']),
  ...shown(['provisional', 'spare', 'staysLearner', 'staysSpare', 'awaySinceMs']),
})

const redactSnapshot = allowing<SnapshotProgress>(
  shown(['nodeId', 'pagesDone', 'pagesTotal', 'bytes', 'elapsedMs', 'resumed']),
)

const redactIntegrity = allowing<IntegrityStatus>({
  ...shown(['mismatches', 'repairs', 'memoryPagesScrubbed', 'diskPagesScrubbed']),
  lastRepair: allowing(shown(['from', 'nodeId', 'atMs', 'tookMs'])),
  outOfService: (text) => text && OUT_OF_SERVICE,
})

export const redactStatus: Redaction<NodeStatus> = allowing<NodeStatus>({
  ...shown(['nodeId', 'peerId', 'secretFingerprints', 'clusterId', 'timelineId', 'version']),
  ...shown(['role', 'leaderId', 'term', 'commitIndex', 'appliedIndex', 'firstIndex', 'lastIndex']),
  ...shown(['checkpointIndex', 'sessions', 'uptimeMs', 'stall', 'hasReadLease', 'isRolledBack']),
  ...shown(['voterTarget', 'unlistedVoters', 'departedMembers', 'databasePagesMax']),
  ...shown(['functions', 'functionsDigest', 'overriddenFunctions']),
  clusterVersion: allowing(shown(['current', 'supported', 'accepted'])),
  confState: allowing(shown(['voters', 'learners', 'votersOutgoing', 'learnersNext', 'autoLeave'])),
  members: each(redactMember),
  roleSettings: allowing(shown(['standbys', 'replaceAfterMs'])),
  roleChanges: each(allowing(shown(['nodeId', 'from', 'to', 'reason', 'atMs', 'index']))),
  peers: each(
    allowing({
      ...shown(['nodeId', 'match', 'state', 'connected', 'sentBytes']),
      snapshot: redactSnapshot,
    }),
  ),
  receiving: redactSnapshot,
  storage: allowing({
    ...shown(['checkpoints', 'checkpointPages', 'checkpointBytes', 'lastCheckpointMs']),
    ...shown(['checkpointRunning', 'logBytesSinceCheckpoint', 'diskFreeBytes', 'diskReserveBytes']),
  }),
  memory: allowing({
    ...shown([
      'wasmBytes',
      'wasmLimitBytes',
      'otherBytes',
      'growthBytes',
      'residentBytes',
      'heapBytes',
    ]),
    ...shown(['pageBytes', 'freePageBytes', 'pinnedBytes', 'pageLimitBytes', 'dirtyBytes']),
    ...shown(['misses', 'evictions']),
  }),
  integrity: redactIntegrity,
  // This is the principal's own record. Its nonces stay on the nodes.
  caller: ({ tableGrants, ...caller }) => ({
    ...caller,
    ...(tableGrants && { tableGrants: tableGrants.map((it) => ({ ...it, nonce: ZEROS })) }),
  }),
  databases: redactDatabases,
  fleet: redactFleet,
  failure: (text) => text && OUT_OF_SERVICE,
  // The messages may contain the paths of quarantined data.
  conflicts: (messages) => (messages.length > 0 ? [CONFLICT] : []),
  limits: () => [],
  setAside: 'hidden',
  slowPaths: 'hidden',
  remotelyLockedDatabase: 'hidden',
  idleLock: 'hidden',
  blockedWrites: 'hidden',
  archive: 'hidden',
  archiveCheck: 'hidden',
})

import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { systemRandom, syncDirectory } from '@quorumlite/runtime'
import { createEngine, type PageStore } from '@quorumlite/sqlite'
import { openStorage, type NodeStorage } from '@quorumlite/storage'
import { loadOrCreateIdentity } from '@quorumlite/transport'
import {
  CLUSTER_VERSION,
  QuorumliteError,
  type ReplicatedState,
  type RoleSettings,
} from '@quorumlite/wire'
import { CLUSTER_ID_BYTES } from '../formation/founding.ts'
import { FIRST_GROUP, FOUNDING_TERM, TIMELINE_GAP } from '../replica/replica.ts'
import { AccessTable } from '../replica/state-machine/access-table.ts'
import { DatabaseCatalog } from '../replica/state-machine/database-catalog.ts'
import { StateMachine } from '../replica/state-machine/state-machine.ts'
import { KEY_FILE, SEED_DIRECTORY, STORAGE_DIRECTORY } from '../lifecycle/data-directory.ts'
import { installState, setOnlyVoter, type InstallOptions } from '../lifecycle/install-state.ts'

/** The content with which a new cluster begins. Databases are in the order of their ids. */
export interface Seed extends Pick<
  ReplicatedState,
  'appliedIndex' | 'databases' | 'databasePagesMax' | 'principals' | 'tokens'
> {
  /** Undefined: the default policy for roles. */
  readonly policy: (RoleSettings & { readonly voters: number }) | undefined
  /** Puts the verified pages of the database with this id into an empty store. */
  readonly fill: (database: number, store: PageStore) => Promise<void>
}

/** The storage gets its name when it is complete. A node does not start beside an incomplete one. */
export async function seedDirectory(
  dataDir: string,
  seed: Seed,
  options: InstallOptions,
): Promise<string> {
  await mkdir(dataDir, { recursive: true, mode: 0o700 })
  await syncDirectory(dirname(dataDir))
  if ((await readdir(dataDir)).includes(STORAGE_DIRECTORY)) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${dataDir} has the data of a node`, {
      hint: "Name a new directory, or set this data aside with 'quorumlite recover --rejoin'.",
    })
  }
  const location = join(dataDir, SEED_DIRECTORY)
  // Fails if another restore is running. What an interrupted one has left is deleted.
  await openStorage({ location }).then(
    (left) => left.close(),
    (error: QuorumliteError) => {
      if (error.code === 'STORAGE_LOCKED') throw error
    },
  )
  await rm(location, { recursive: true, force: true })
  const { peerId } = await loadOrCreateIdentity(join(dataDir, KEY_FILE))
  const storage = await openStorage({ location })
  const clusterId = await found(storage, peerId, seed, options).finally(() => storage.close())
  await rename(location, join(dataDir, STORAGE_DIRECTORY))
  await syncDirectory(dataDir)
  return clusterId
}

async function found(
  storage: NodeStorage,
  peerId: string,
  seed: Seed,
  options: InstallOptions,
): Promise<string> {
  const id = systemRandom.bytes(CLUSTER_ID_BYTES)
  const state = new StateMachine(id, id)
  state.clusterVersion = CLUSTER_VERSION
  // Principals and sessions have log indexes as their ids. New ones must differ from those of the
  // original cluster.
  state.appliedIndex = seed.appliedIndex + TIMELINE_GAP
  state.appliedTerm = FOUNDING_TERM
  const nextId = (seed.databases.at(-1)?.id ?? 0) + 1
  state.databases = DatabaseCatalog.decode(seed.databases, nextId, seed.databasePagesMax)
  state.access = AccessTable.decode(seed)
  if (seed.policy) {
    const { voters, standbys, replaceAfterMs } = seed.policy
    state.members.voterTarget = voters
    state.members.roleSettings = { standbys, replaceAfterMs }
  }
  const nodeId = state.members.nextNodeId
  setOnlyVoter(state, { nodeId, peerId, storageId: storage.storageId })
  using engine = await createEngine()
  const group = storage.group(FIRST_GROUP)
  await installState(group, engine, state, (each, store) => seed.fill(each.id, store), options)
  const clusterId = Buffer.from(id).toString('hex')
  await storage.writeIdentity({
    nodeId,
    clusterId,
    peerId,
    members: state.members.all(),
    clusterVersion: CLUSTER_VERSION,
  })
  return clusterId
}

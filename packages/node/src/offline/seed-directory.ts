import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { PageChange, PageMap } from '@quorumlite/pages'
import { systemRandom, syncDirectory } from '@quorumlite/runtime'
import { openStorage, type NodeStorage, type SnapshotStaging } from '@quorumlite/storage'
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
  /** The verified pages of the database with this id, in ascending order. No batch is empty. */
  readonly readPages: (database: number) => AsyncIterable<readonly SeedPage[]>
}

interface SeedPage {
  readonly pgno: number
  readonly data: Uint8Array
  /** 8 bytes. */
  readonly hash: Uint8Array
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
  const group = storage.group(FIRST_GROUP)
  await installState(group, state, (staging) => stage(staging, seed, state.appliedIndex), options)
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

/** A fork shares the pages that are equal in the database of its family before it. Yields the number of pages that are done. */
async function* stage(
  staging: SnapshotStaging,
  { databases, readPages }: Seed,
  changedIndex: number,
): AsyncGenerator<number> {
  const latestOfFamily = new Map<number, PageMap>()
  let done = 0
  for (const { id: database, family, pageCount } of databases) {
    const relative = latestOfFamily.get(family)
    for await (const pages of readPages(database)) {
      const equal = relative && (await findEqual(relative, pages))
      const changes: PageChange[] = []
      for (const page of pages) {
        const { pgno } = page
        if (!equal?.has(pgno)) changes.push({ ...page, database, changedIndex })
        else {
          const first = equal.has(pgno - 1) ? changes.pop()!.pgno : pgno
          changes.push({ database, pgno: first, throughPgno: pgno, source: relative!.database })
        }
      }
      await staging.putPages(changes)
      yield done + pages.at(-1)!.pgno
    }
    latestOfFamily.set(family, staging.mapOf(database))
    done += pageCount
  }
}

/** Compares the bytes, since the hashes are not cryptographic. */
async function findEqual(map: PageMap, pages: readonly SeedPage[]): Promise<Set<number>> {
  const byPgno = new Map(pages.map((page) => [page.pgno, page]))
  const equal = new Set<number>()
  for (const tree of await map.within(pages[0]!.pgno, pages.at(-1)!.pgno)) {
    for await (const entries of map.entries(1, tree)) {
      for (const { pgno, data } of await map.read(entries)) {
        const page = byPgno.get(pgno)
        if (page && Buffer.compare(page.data, data) === 0) equal.add(pgno)
      }
    }
  }
  return equal
}

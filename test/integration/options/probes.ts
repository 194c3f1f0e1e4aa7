// How to make each public call with given options.

import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import type { OutcomeUnknownError } from '@quorumlite/client'
import * as orms from '@quorumlite/orms'
import { drizzle, QuorumliteDatabase } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { PrismaQuorumlite } from '@quorumlite/orms/prisma'
import * as main from 'quorumlite'
import * as admin from 'quorumlite/admin'
import * as archives from 'quorumlite/archive'
import * as feed from 'quorumlite/changes'
import { syncToDuckDB } from 'quorumlite/duckdb'
import { connectFleet } from 'quorumlite/fleet'
import { createGateway, serveGateway } from 'quorumlite/http'
import * as load from 'quorumlite/load'
import { replicateToFile } from 'quorumlite/replica'
import { memory, openSynced } from 'quorumlite/sync/node'
import { createSyncHandler } from 'quorumlite/sync/server'
import { createTestCluster, createTestDatabase } from 'quorumlite/testing'
import { runMutation } from '../../../packages/extensions/sync/src/sqlite/run-mutation.ts'
import { InlineFleet } from '../../support/inline-fleet.ts'
import { FakeCluster } from '../../unit/client/support/fake-cluster.ts'
import type { GatewayFixture } from '../http/gateway-fixture.ts'

/** What a call does. */
export interface Behavior {
  readonly changesRows?: boolean
  /** It changes databases, members, permissions or settings. */
  readonly administers?: boolean
  readonly createsDatabase?: boolean
  readonly copiesDatabase?: boolean
  readonly returnsRows?: boolean
  readonly staysOpen?: boolean
  readonly compilesSql?: boolean
  /** It reads or waits for a copy that may be behind. */
  readonly mayBeBehind?: boolean
  /** The options that describe what it does anyway. */
  readonly does?: object
}

export interface Probe {
  readonly run: (options: never) => unknown
  /** What running the call cannot show. */
  readonly known?: Behavior
  /** Set if the call cannot be repeated on one node, so that `known` is all there is. */
  readonly isOnlyChecked?: boolean
}

/** Stands for every value of an option. */
export const ANY = Symbol('any')

/** The value by which rows are recognized in a result. */
export const MARK = 4711
const READ = `select ${MARK} as mark from t`
const UPDATE = 'update t set n = n + 1'
const WRITE = `${UPDATE} returning ${MARK} as mark`

type Run = Probe['run']
const once = (known: Behavior, run: Run): Probe => ({ run, known, isOnlyChecked: true })
const administering = (run: Run): Probe => once({ administers: true }, run)
const behind = (run: Run): Probe => ({ run, known: { mayBeBehind: true } })
const MIGRATES = { does: { foreignKeysOff: true, migration: true } }
/** They obey `fetch`, which the published types leave out. */
const usingStore = (run: Run): Probe => once({ does: { fetch: ANY } }, run)
const CLOSES = { does: { timeoutMs: 60_000, signal: ANY } }

/** A key is the name of a call, perhaps followed by a colon and the way in which it is made. */
export async function createProbes(
  { ql, directory, url }: GatewayFixture,
  stack: AsyncDisposableStack,
): Promise<Record<string, Probe | Run>> {
  const { db, client, cluster } = ql
  const { access } = cluster
  const { addresses, nodeId } = ql.node
  const path = join(directory, 'unused')
  const postgres = url.replace('http', 'postgres')
  const { position } = await db.execute('create table t (n); insert into t values (0)')
  await main.migrate(db, [{ name: '0', sql: '' }], { baseline: 'none' })
  const file = Buffer.concat(await Array.fromAsync(db.export()))
  await client.createDatabase('feed')
  const fed = client.database('feed')
  await feed.enableChanges(fed)
  await access.grant('app', 'read', 'main')
  const archiveUrl = join(directory, 'archive')
  await archives.backup(client, archiveUrl)
  const archive = await archives.openArchive(archiveUrl)
  const replica = stack.use(await main.openReadReplica(client, 'main'))
  const fileReplica = stack.use(await replicateToFile(fed, join(directory, 'replica.db')))
  const duckdb = stack.adopt(await DuckDBInstance.create(), (it) => it.closeSync())
  const duckdbSync = stack.use(await syncToDuckDB(fed, duckdb, { follow: true }))
  const inlineFleet = await InlineFleet.start({ seed: 1, clusters: 1, nodes: 1 })
  stack.defer(() => inlineFleet.close())
  const fleet = await inlineFleet.connect()
  const gateway = stack.use(await serveGateway({ addresses, listen: '127.0.0.1:0' }))
  const testCluster = stack.use(await createTestCluster({ nodes: 1 }))
  const inDoubt = await writeInDoubt(stack)
  const offline = () => Promise.reject(new TypeError('offline'))
  const syncOptions = { url, name: 'test', mutations: {}, storage: memory(), fetch: offline }
  const synced = stack.use(await openSynced(syncOptions))
  const reading = stack.use(
    await db.begin({ readOnly: true, consistency: 'stale', timeoutMs: Infinity }),
  )
  const writing = stack.use(await fed.begin({ concurrent: true, timeoutMs: Infinity }))
  const prepared = db.local.prepare(READ)
  let count = 0
  const fresh = (): string => `name-${count++}`
  const migrations = () => [{ name: `${1e6 + count++}_next`, sql: `${UPDATE} + ${count}` }]
  const stale = { mayBeBehind: true, returnsRows: true, does: { readOnly: true } }
  /** Makes the checks in an open transaction, which is faster, and the real call in a new one. */
  const inTransaction =
    (run: (tx: main.Transaction, options: never) => Promise<unknown>): Run =>
    (o) =>
      'unknownOption' in Object(o) ? run(writing, o) : db.transaction((tx) => run(tx, o))
  const withOptions = <T>(fixed: T, options: never): T => ({ ...fixed, ...(options as object) })

  return {
    'Database.execute': (o) => db.execute(WRITE, [], o),
    'Database.execute: in the statement': (o) => db.execute(withOptions({ sql: WRITE }, o)),
    'Database.batch': (o) => db.batch([WRITE], o),
    'Database.batch: in a statement': (o) => db.batch([withOptions({ sql: WRITE }, o)]),
    'Database.executeMany': (o) => db.executeMany(UPDATE, [[]], o),
    'Database.query': (o) => db.query(READ, [], o),
    'Database.query: in the statement': (o) => db.query(withOptions({ sql: READ }, o)),
    'Database.stream': (o) => db.stream(READ, [], o),
    'Database.describe': (o) => db.describe(READ, o),
    'Database.export': (o) => db.export(o),
    'Database.transaction': (o) => db.transaction((tx) => tx.execute(WRITE), o),
    'Database.begin': async (o) => {
      await using tx = await db.begin(o)
      const result = await tx.execute(WRITE)
      await tx.commit()
      return result
    },
    'Database.waitFor': (o) => db.waitFor(position, o),
    'Transaction.execute': inTransaction((tx, o) => tx.execute(WRITE, [], o)),
    'Transaction.executeMany': inTransaction((tx, o) => tx.executeMany(UPDATE, [[]], o)),
    'Transaction.query': inTransaction((tx, o) => tx.query(WRITE, [], o)),
    'Transaction.query: on a stale snapshot': {
      run: (o) => reading.query(READ, [], o),
      known: stale,
    },
    'Transaction.describe': {
      run: inTransaction((tx, o) => tx.describe(READ, o)),
      known: { compilesSql: true },
    },
    'Transaction.transaction': (o) => callWith(writing, 'transaction', async () => 1, o),
    'OpenTransaction.commit': once({ changesRows: true }, (o) => callWith(writing, 'commit', o)),
    'OutcomeUnknownError.ask': once({}, (o) => inDoubt.ask(o)),
    'Client.outcomeOf': once({}, (o) => client.outcomeOf({ session: 1, sequenceNumber: 1 }, o)),
    'Client.database': (o) => callWith<main.Database>(client, 'database', 'main', o).execute(WRITE),
    'Quorumlite.database': (o) => callWith<main.Database>(ql, 'database', 'main', o).execute(WRITE),
    'Client.createDatabase': (o) => client.createDatabase(fresh(), o),
    'Client.copyDatabase': {
      run: (o) => client.copyDatabase('main', fresh(), o),
      known: { copiesDatabase: true },
    },
    'Client.importDatabase': (o) => client.importDatabase(fresh(), file, o),
    'Client.dropDatabase': administering((o) => client.dropDatabase('other', o)),
    'Client.setSizeLimit': (o) => client.setSizeLimit(2 ** 30 + 4096 * count++, o),
    'Client.databases': (o) => client.databases(o),
    'Client.status': (o) => client.status(nodeId, o),
    'Client.metrics': (o) => client.metrics(nodeId, o),
    'Client.waitForLeader': (o) => client.waitForLeader(o),
    'Client.close': once(CLOSES, (o) => client.close(o)),
    'Quorumlite.close': once(CLOSES, (o) => ql.close(o)),
    'GatewayServer.close': once(CLOSES, (o) => gateway.close(o)),

    'LocalDatabase.query': behind((o) => callWith(db.local, 'query', READ, [], o)),
    'LocalDatabase.query: in the statement': behind((o) =>
      db.local.query(withOptions({ sql: READ }, o)),
    ),
    'LocalDatabase.query: of a read replica': behind((o) =>
      callWith(replica, 'query', READ, [], o),
    ),
    'LocalDatabase.get': behind((o) => callWith(db.local, 'get', READ, [], o)),
    'LocalDatabase.prepare': behind((o) =>
      callWith<typeof prepared>(db.local, 'prepare', READ, o).all(),
    ),
    'LocalDatabase.snapshot': behind((o) =>
      callWith(db.local, 'snapshot', () => prepared.all(), o),
    ),
    'LocalDatabase.waSqlite': once({ mayBeBehind: true, returnsRows: true }, (o) =>
      callWith(db.local, 'waSqlite', o),
    ),
    'LocalStatement.all': behind((o) => callWith(prepared, 'all', [], o)),
    'LocalStatement.get': behind((o) => callWith(prepared, 'get', [], o)),
    'LocalStatement.iterate': behind((o) => [
      ...callWith<Iterable<object>>(prepared, 'iterate', [], o),
    ]),
    'LocalDatabase.waitFor': waitingForCopy((o) => db.local.waitFor(position, o)),
    'ReadReplica.waitFor': waitingForCopy((o) => replica.waitFor(position, o)),
    'DuckDBSync.waitFor': waitingForCopy((o) => duckdbSync.waitFor(position, o)),
    'ReadReplica.sync': (o) => replica.sync(o),
    'FileReplica.catchUp': (o) => fileReplica.catchUp(o),
    'TestCluster.leader': (o) => testCluster.leader(o),

    'ClusterAccess.grant': (o) => access.grant(fresh(), 'read', 'main', o),
    'ClusterAccess.grant: on a table': (o) =>
      access.grant(fresh(), 'read', 'main', withOptions({ table: 't' }, o)),
    'ClusterAccess.revokeGrant': administering((o) => access.revokeGrant('app', 'main', o)),
    'ClusterAccess.setAudit': administering((o) => access.setAudit('app', true, o)),
    'ClusterAccess.removePrincipal': administering((o) => access.removePrincipal('app', o)),
    'ClusterAccess.createToken': (o) => access.createToken('app', o),
    'ClusterAccess.createJoinToken': administering((o) => access.createJoinToken(o)),
    'ClusterAccess.revokeToken': administering((o) => access.revokeToken('id', o)),
    'ClusterAccess.principals': (o) => access.principals(o),
    'ClusterAccess.principal': (o) => access.principal('app', o),
    'ClusterAccess.tokens': (o) => access.tokens(o),
    // It shares the rules of `connect()`, but uses no database.
    openCluster: once({ does: { database: ANY, pageCacheBytes: ANY } }, (o) =>
      admin.openCluster(withOptions({ addresses }, o)),
    ),
    'Cluster.status': (o) => cluster.status(o),
    'Cluster.metrics': (o) => cluster.metrics(o),
    'Cluster.activity': (o) => cluster.activity(o),
    'Cluster.nodes': (o) => cluster.nodes(o),
    'Cluster.policy': (o) => cluster.policy(o),
    'Cluster.waitForLeader': (o) => cluster.waitForLeader(o),
    'Cluster.statements': (o) => cluster.statements(o),
    'Cluster.resetStatements': (o) => cluster.resetStatements(o),
    'Cluster.purge': (o) => cluster.purge(o),
    'Cluster.cancel': administering((o) => cluster.cancel('1', o)),
    'Cluster.setPolicy': administering((o) => cluster.setPolicy({}, o)),
    'Cluster.setRole': administering((o) => cluster.setRole(nodeId, 'auto', o)),
    'Cluster.removeNode': administering((o) => cluster.removeNode(nodeId, o)),
    'Cluster.transferLeadership': administering((o) => cluster.transferLeadership(nodeId, o)),

    'Fleet.createDatabase': once({ administers: true, createsDatabase: true }, (o) =>
      fleet.createDatabase('other', o),
    ),
    'Fleet.copyDatabase': once(
      { administers: true, createsDatabase: true, copiesDatabase: true },
      (o) => fleet.copyDatabase('main', 'other', o),
    ),
    'Client.dropDatabase: of a fleet': administering((o) => fleet.dropDatabase('other', o)),
    'Client.importDatabase: of a fleet': administering((o) =>
      fleet.importDatabase('other', file, o),
    ),
    'Client.setSizeLimit: of a fleet': administering((o) => fleet.setSizeLimit(null, o)),
    'Client.databases: of a fleet': once({}, (o) => fleet.databases(o)),
    'Fleet.move': administering((o) => fleet.move('main', 'c2', o)),
    'Fleet.cancelMove': administering((o) => fleet.cancelMove('main', o)),
    'Fleet.replace': administering((o) => fleet.replace('c2', o)),
    'Fleet.dissolve': administering((o) => fleet.dissolve(o)),
    'Fleet.purge': administering((o) => fleet.purge(o)),
    'Fleet.drain': administering((o) => fleet.drain('c2', o)),
    'Fleet.undrain': administering((o) => fleet.undrain('c2', o)),
    'Fleet.setGlobal': administering((o) => fleet.setGlobal('main', true, o)),
    'Fleet.setPolicy': administering((o) => fleet.setPolicy({ balance: 'off' }, o)),
    'Fleet.locate': once({}, (o) => fleet.locate('main', o)),
    'Fleet.plan': once({}, (o) => fleet.plan(o)),
    'Fleet.overview': once({}, (o) => fleet.overview(o)),
    'Fleet.cluster': once({}, (o) => fleet.cluster('c1', o)),

    migrate: { run: (o) => main.migrate(db, migrations(), o), known: MIGRATES },
    dryRunMigrations: once({ ...MIGRATES, changesRows: true }, (o) =>
      admin.dryRunMigrations(client, [], o),
    ),
    inMigration: {
      run: (o) => orms.inMigration(db, async () => 1, o),
      known: { ...MIGRATES, changesRows: true, staysOpen: true },
    },
    'QuorumliteDatabase.transaction': once({ changesRows: true }, (o) =>
      drizzle(db).transaction(async () => 1, o),
    ),
    liveQuery: (o) => feed.liveQuery(db, READ, [], o),
    changeSettings: (o) => feed.changeSettings(fed, o),
    listWebhooks: (o) => feed.listWebhooks(fed, o),
    removeWebhook: administering((o) => feed.removeWebhook(fed, 'hook', o)),
    disableChanges: administering((o) => feed.disableChanges(fed, o)),
    'SyncedDatabase.query': (o) => callWith(synced, 'query', 'select 1', [], o),
    'MutationTransaction.query': (o) => inMutation((tx) => callWith(tx, 'query', READ, [], o)),
    'MutationTransaction.execute': (o) => inMutation((tx) => callWith(tx, 'execute', READ, [], o)),
    'SyncedDatabase.live': (o) => synced.live('select 1', [], o),

    // The remaining calls accept only their own options, so they never run.
    open: (o) => main.open(withOptions({ dataDir: path }, o)),
    connect: (o) => main.connect(withOptions({ addresses }, o)),
    connectFleet: (o) => connectFleet(withOptions({ addresses }, o)),
    openReadReplica: (o) => main.openReadReplica(client, 'main', o),
    migrateAll: (o) => main.migrateAll(client, [], o),
    runExclusively: (o) => main.runExclusively(db, 'job', () => 1, o),
    recover: (o) => admin.recover([path], o),
    createTestCluster,
    createTestDatabase,
    createGateway: (o) => createGateway(withOptions({ addresses }, o)),
    serveGateway: (o) => serveGateway(withOptions({ addresses, listen: '127.0.0.1:0' }, o)),
    openArchive: usingStore((o) => archives.openArchive(archiveUrl, o)),
    backup: usingStore((o) => archives.backup(client, archiveUrl, o)),
    runArchiver: usingStore((o) =>
      archives.runArchiver(client, withOptions({ url: archiveUrl }, o) as never),
    ),
    'Archive.open': (o) => archive.open('main', o),
    'Archive.list': (o) => archive.list(o),
    'Archive.verify': (o) => archive.verify(o),
    'Archive.prune': (o) => archive.prune(o),
    'Archive.choose': (o) => archive.choose('timeline', o),
    'Archive.restoreFile': (o) => archive.restoreFile('main', path, o),
    'Archive.restoreInto': (o) => archive.restoreInto(client, 'main', o),
    'Archive.restoreCluster': (o) => archive.restoreCluster(withOptions({ dataDir: path }, o)),
    changes: (o) => feed.changes(fed, o),
    enableChanges: (o) => feed.enableChanges(fed, o),
    trimChanges: (o) => feed.trimChanges(fed, o),
    deliverMessages: (o) => feed.deliverMessages(client, {}, o),
    deliverWebhook: (o) => feed.deliverWebhook(fed, withOptions({ name: 'hook', url }, o) as never),
    syncToDuckDB: (o) => syncToDuckDB(fed, duckdb, o),
    replicateToFile: (o) => replicateToFile(fed, path, o),
    loadCsv: (o) => load.loadCsv(db, path, o),
    loadFromPostgres: (o) => load.loadFromPostgres(client, 'other', postgres, o),
    planFromPostgres: (o) => load.planFromPostgres(postgres, o),
    openSynced: (o) => openSynced(withOptions(syncOptions, o)),
    createSyncHandler: (o) => createSyncHandler(client, o),
    createSqlite3: (o) => orms.createSqlite3(db, o),
    knexOptions: (o) => orms.knexOptions(() => ({}), db, o),
    sequelizeOptions: (o) => orms.sequelizeOptions(db, o),
    createDataSource: (o) => orms.createDataSource(Object, db, {} as never, o),
    drizzle: (o) => drizzle(db, o),
    'new QuorumliteDatabase': (o) => new QuorumliteDatabase(db, o),
    'new QuorumliteDialect': (o) => new QuorumliteDialect(withOptions({ database: db }, o)),
    'new PrismaQuorumlite': (o) => new PrismaQuorumlite(db, o),
  }
}

/** Afterwards, the copy has everything that the client has seen. */
function waitingForCopy(run: Run): Probe {
  return { run, known: { mayBeBehind: true, does: { consistency: 'session' } } }
}

function inMutation(work: (tx: object) => Promise<unknown>): Promise<void> {
  return runMutation(work, { run: async () => ({ changes: 0, rows: [] }), isFatal: () => false })
}

/** Calls a method with more arguments than its type has. */
function callWith<T = unknown>(target: object, method: string, ...args: unknown[]): T {
  return Reflect.apply(Reflect.get(target, method), target, args) as T
}

async function writeInDoubt(stack: AsyncDisposableStack): Promise<OutcomeUnknownError> {
  const cluster = stack.adopt(await FakeCluster.start(), (it) => it.stop())
  const client = await cluster.connect()
  await cluster.settle(client.execute('first'))
  cluster.leader!.script = ({ body }) => body.kind === 'write' || body.kind === 'outcome'
  return (await cluster.failure(client.execute('second'))) as OutcomeUnknownError
}

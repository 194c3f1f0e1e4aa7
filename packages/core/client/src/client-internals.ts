// Functions through which the other packages of quorumlite reach the methods of `RemoteClient` that
// the public interface `Client` does not have. internal.ts exports them.

import { QuorumliteError } from '@quorumlite/wire'
import assert from 'node:assert'
import type { Client, DatabaseInfo } from './api/client.ts'
import type { Database } from './api/database.ts'
import type { BeginOptions, OperationOptions } from './api/options.ts'
import {
  type AdminRequest,
  type BackgroundReads,
  type JobListing,
  RemoteClient,
} from './remote-client.ts'
import { type ClientContext, routeCall } from './client-context.ts'
import { RemoteDatabase } from './remote-database.ts'
import { Deadline } from './timing/deadline.ts'
import { isConcurrent } from './transactions/transaction-plan.ts'

/**
 * Sends an administrative request to the leader, and repeats it until it is answered. The package
 * @quorumlite/cluster uses this, and has a method for each request.
 *
 * @param client a client that `connect` has returned
 */
export async function administer(
  client: Client,
  request: AdminRequest,
  options?: OperationOptions,
): Promise<void> {
  await asRemote(client).administer(request, options)
}

/**
 * A view of a client for one HTTP client of a gateway. It shares connections and sessions, and its
 * requests tell the nodes this IP address. Close only the client itself.
 */
export function forwarding(client: Client, forwardedFor: string): Client {
  return asRemote(client).forwarding(forwardedFor)
}

/** As `RemoteClient.listForJob`. */
export function listForJob(client: Client, job: JobListing): Promise<readonly DatabaseInfo[]> {
  if (client instanceof RemoteClient) return client.listForJob(job)
  return client.databases({ ...(job.signal && { signal: job.signal }) })
}

/** Requests to one given node, or to the leader. For @quorumlite/cluster. */
export function nodeRequestsOf(
  client: Client,
): Pick<RemoteClient, 'requestNode' | 'requestLeader'> {
  return asRemote(client)
}

/**
 * Gives @quorumlite/cluster the client's internal methods that list and change principals and
 * tokens.
 */
export function accessRequestsOf(
  client: Client,
): Pick<RemoteClient, 'changeAccess' | 'listAccess' | 'clusterClients'> {
  return asRemote(client)
}

/** The client that a database handle belongs to, with that client's settings. */
export interface DatabaseOrigin extends Pick<
  ClientContext,
  'clock' | 'random' | 'integers' | 'timeoutMs' | 'routing'
> {
  readonly client: Client
  /** The client itself, or the view of it from `forwarding` that has made the handle. */
  readonly view: Client
  readonly background: BackgroundReads
  /** Ends when the client begins to close. */
  readonly closing: Deadline
  readonly beforeClose: RemoteClient['beforeClose']
}

/**
 * Returns the client that a database handle belongs to. The package @quorumlite/feed needs this,
 * because its functions take only a database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT for any other object
 */
export function originOf(database: Database): DatabaseOrigin {
  const context = RemoteDatabase.contextOf(database)
  const client = context && RemoteClient.ownerOf(context)
  if (!client) {
    const message =
      'invalid argument: expected a database from open() or connect(), such as ql.db or a client'
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  const { clock, random, integers, timeoutMs, forwardedFor, routing } = context
  const view = forwardedFor ? client.forwarding(forwardedFor) : client
  return {
    client,
    view,
    background: view.background(),
    closing: client.closeBegun,
    beforeClose: (finish) => client.beforeClose(finish),
    clock,
    random,
    integers,
    timeoutMs,
    routing,
  }
}

/** Tells the leader of a database about a `PRAGMA foreign_keys`. For @quorumlite/http. */
export async function reportForeignKeys(
  database: Database,
  isOff: boolean,
  options: OperationOptions,
): Promise<void> {
  const context = RemoteDatabase.contextOf(database)
  assert(context, 'the database must come from connect()')
  const { clock, calls, timeoutMs } = context
  const value = { database: database.name, isOff, isRepeated: false }
  const body = { kind: 'reportForeignKeys', value } as const
  using deadline = new Deadline({ clock, timeoutMs, ...options, parent: calls.callParent(true) })
  await routeCall(context, database.name, {}, deadline, (cluster) =>
    RemoteClient.ownerOf(cluster)!.requestLeader(body, 'done', options),
  )
}

/**
 * Records that the HTTP request with this ID begins to run. A fleet keeps the ID in the cluster of
 * the request's database, or without one in its home cluster. For @quorumlite/http.
 *
 * @throws QuorumliteError OUTCOME_UNKNOWN if the token has used the ID; UPGRADE_REQUIRED
 */
export async function claimRequest(
  client: Client,
  { database, id, nonce }: { database: string | undefined; id: string; nonce: number },
  options: OperationOptions,
): Promise<void> {
  const body = { kind: 'claimRequest', value: { id, nonce, database: database ?? '' } } as const
  const send = async (cluster: RemoteClient): Promise<void> => {
    await cluster.requestLeader(body, 'done', options)
  }
  if (database === undefined) return send(await asRemote(client).homeClient(options))
  const context = RemoteDatabase.contextOf(client)!
  const { clock, calls, timeoutMs } = context
  using deadline = new Deadline({ clock, timeoutMs, ...options, parent: calls.callParent(true) })
  await routeCall(context, database, {}, deadline, (cluster) =>
    send(RemoteClient.ownerOf(cluster)!),
  )
}

/** As `RemoteClient.lineageOf`. */
export function lineageOf(database: Database, options: OperationOptions): Promise<string[]> {
  return asRemote(originOf(database).client).lineageOf(database.name, options)
}

/**
 * Checks that a function was given a database.
 *
 * @throws QuorumliteError INVALID_ARGUMENT otherwise, for example for the result of `open()` or for
 * a promise
 */
export function checkDatabase(database: Database): void {
  if (typeof database?.execute === 'function' && typeof database.batch === 'function') return
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    'invalid argument: expected a quorumlite database',
    {
      hint: 'Pass the `db` property of the object returned by `await open()`, or the client returned by `await connect()`.',
    },
  )
}

/** Whether a transaction with these options is a concurrent one, which the client may set as its default. */
export function beginsConcurrent(database: Database, options: BeginOptions): boolean {
  return isConcurrent(options, RemoteDatabase.contextOf(database)?.concurrent ?? false)
}

/**
 * Whether this handle's client uses more than one database, which is a precondition for deadlock.
 */
export function usesSeveralDatabases(database: Database): boolean {
  const context = RemoteDatabase.contextOf(database)
  return context !== undefined && RemoteClient.ownerOf(context)?.hasOtherDatabases === true
}

function asRemote(client: Client): RemoteClient {
  assert(client instanceof RemoteClient, 'the client must come from connect()')
  return client
}

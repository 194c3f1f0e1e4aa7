// The HTTP handler that a service mounts for its devices.

import { createHash } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { getRequestListener, type HttpBindings } from '@hono/node-server'
import type { Client, Database } from '@quorumlite/client'
import { originOf } from '@quorumlite/client/internal'
import { AbortScope, onAbort } from '@quorumlite/runtime'
import { foldName, QuorumliteError } from '@quorumlite/wire'
import { SyncError, type SyncProblem } from '../api/sync-error.ts'
import { PUSH_BYTES_MAX, type PushResponse, type Welcome } from '../protocol/messages.ts'
import { DeviceStream } from './device-stream.ts'
import { handlePush, parsePush } from './handle-push.ts'
import {
  type DeviceRequest,
  parseRequest,
  readBody,
  respondError,
  respondEvents,
  signalOfHangUp,
} from './http-messages.ts'
import { checkHandlerOptions, type SyncAccess, type SyncHandlerOptions } from './options.ts'
import { SharedFeed } from './shared-feed.ts'
import { UserQuota } from './user-quota.ts'

/** Answers the requests of devices. It keeps no state of its own, so any number can serve one cluster. */
export interface SyncHandler extends AsyncDisposable {
  /**
   * Answers a request, for servers that use the classes of `fetch`. Give it all requests whose path
   * begins with that of the devices' `url`.
   *
   * @example
   * const { status } = await handler.fetch(new Request('http://localhost/sync/pull'))
   */
  readonly fetch: (request: Request) => Promise<Response>
  /**
   * Answers a request of `node:http`, `node:https` or Express. It reads the body itself, so mount it
   * before a body parser.
   *
   * @example
   * https.createServer({ cert, key }, handler.listener).listen(8443)
   */
  readonly listener: (request: IncomingMessage, response: ServerResponse) => void
  /**
   * Ends all streams, refuses new requests, and waits for the pushes in progress. Call it before you
   * close the server, which would wait for the streams. It leaves the client open.
   *
   * @example
   * process.once('SIGTERM', () => void handler.close())
   */
  close(): Promise<void>
}

/** A stream lasts for this long after its user has lost the right to it, plus at most a heartbeat. */
const AUTHORIZATION_MS = 60_000
const USER_CHARS_MAX = 256
/** Parsed JSON can take thirty times the memory of its text, so a user's pushes are limited in sum. */
const PUSH_CHARS_PER_USER_MAX = 4 * PUSH_BYTES_MAX
/** A stream that takes a snapshot or catches up holds several MiB while its device does not read. */
const READERS_PER_USER_MAX = 8
/** Errors of the driver that are not marked as retryable, and need no attention either. */
const PASSING_CODES = /^(ABORTED|CLOSED|CURSOR_|OUTCOME_UNKNOWN|TRANSACTION_LOST|TIMELINE_CHANGED)/

/**
 * Creates the handler through which devices sync with the databases of `client`, which may also be
 * `ql.client` or the client of a fleet.
 *
 * At the first request for a database, it creates the tables `sync_device` and `sync_rejected`
 * there, and turns the change feed on if it is off. That needs the role `admin`, and all later
 * requests the role `write`.
 *
 * @throws OptionError for an unknown option or a wrong value
 * @example
 * const handler = createSyncHandler(client, {
 *   mutations,
 *   tables: ['booking'],
 *   authorize(request) {
 *     if (request.headers.get('authorization') !== `Bearer ${secret}`) return undefined
 *     return { database: 'team-7', user: 'ann', canWrite: true }
 *   },
 * })
 * https.createServer({ cert, key }, handler.listener).listen(8443)
 */
export function createSyncHandler(
  client: Pick<Client, 'database'>,
  options: SyncHandlerOptions,
): SyncHandler {
  checkHandlerOptions(options)
  const handler = new Handler(client, options)
  const listener = getRequestListener(
    (request, bindings) => handler.answer(request, (bindings as HttpBindings).incoming),
    // By default the library replaces the classes Request and Response of the whole process.
    { overrideGlobalObjects: false },
  )
  const close = (): Promise<void> => handler.close()
  return {
    fetch: (request) => handler.answer(request, undefined),
    listener: (request, response) => void listener(request, response),
    close,
    [Symbol.asyncDispose]: close,
  }
}

class Handler {
  readonly #client: Pick<Client, 'database'>
  readonly #options: SyncHandlerOptions
  readonly #tables: ReadonlySet<string>
  readonly #cursorPrefix: string
  readonly #onError: (error: unknown) => void
  readonly #feeds = new Map<string, SharedFeed>()
  readonly #requests: UserQuota
  readonly #pushChars = new UserQuota(PUSH_CHARS_PER_USER_MAX, 'large pushes in progress')
  readonly #readers = new UserQuota(READERS_PER_USER_MAX, 'snapshots in progress')
  readonly #pushes = new Set<Promise<unknown>>()
  readonly #closed = new AbortController()

  constructor(client: Pick<Client, 'database'>, options: SyncHandlerOptions) {
    this.#client = client
    this.#options = options
    this.#tables = new Set(options.tables.map(foldName).toSorted())
    const hash = createHash('sha256').update(JSON.stringify([...this.#tables]))
    this.#cursorPrefix = `${hash.digest('hex').slice(0, 12)}.`
    this.#onError = options.onError ?? console.error
    this.#requests = new UserQuota(options.requestsPerUserMax ?? 100, 'open requests')
  }

  async answer(request: Request, incoming: IncomingMessage | undefined): Promise<Response> {
    try {
      const parsed = parseRequest(request)
      const authorize = (): Promise<SyncAccess> => this.#authorize(request, parsed, incoming)
      const access = await authorize()
      if (this.#closed.signal.aborted) throw new SyncError('UNAVAILABLE', 'the server is stopping')
      if (parsed.kind === 'push') return await this.#push(request, parsed, access)
      const signal = incoming ? signalOfHangUp(incoming) : request.signal
      return this.#pull(signal, parsed, access, authorize)
    } catch (error) {
      return respondError(this.#describe(error))
    }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await Promise.allSettled(this.#pushes)
  }

  async #authorize(
    request: Request,
    { name, user }: DeviceRequest,
    incoming: IncomingMessage | undefined,
  ): Promise<SyncAccess> {
    const access = await this.#options.authorize(request, { name, incoming })
    if (!access) throw new SyncError('AUTHENTICATION_FAILED', 'the server has refused the login')
    if (typeof access.database !== 'string' || !isUser(access.user))
      throw new TypeError('authorize has to return { database, user, canWrite }, with two strings')
    // Otherwise the queue of one user would run with the name of the next who logs in.
    if (user !== undefined && user !== access.user)
      throw new SyncError('WRONG_USER', 'this device has the data of another user: clear it first')
    return access
  }

  async #push(request: Request, { device }: DeviceRequest, access: SyncAccess): Promise<Response> {
    const { database, user, canWrite } = access
    if (canWrite !== true) throw new SyncError('PERMISSION_DENIED', 'this user may only read')
    using _request = this.#requests.take(user, 1)
    const body = await readBody(request)
    using _chars = this.#pushChars.take(user, body.length)
    const push = parsePush(body)
    const context = {
      db: this.#client.database(database),
      identity: { user, device },
      mutations: this.#options.mutations,
      tables: this.#tables,
      onError: this.#onError,
    }
    const pushing = handlePush(context, push)
    this.#pushes.add(pushing)
    const last = await pushing.finally(() => this.#pushes.delete(pushing))
    return Response.json({ last } satisfies PushResponse)
  }

  #pull(
    signal: AbortSignal,
    { device, after }: DeviceRequest,
    access: SyncAccess,
    authorize: () => Promise<SyncAccess>,
  ): Response {
    const db = this.#client.database(access.database)
    const { clock } = originOf(db)
    const counted = this.#requests.take(access.user, 1)
    const feed = this.#joinFeed(db)
    const ended = new AbortScope(this.#closed.signal, signal)
    onAbort(ended.signal, () => {
      counted[Symbol.dispose]()
      this.#leaveFeed(feed)
    })
    const identity = { user: access.user, device }
    const stream = new DeviceStream(feed, {
      identity,
      prefix: this.#cursorPrefix,
      readers: this.#readers,
      signal: ended.signal,
    })
    const describe = (error: unknown): SyncProblem => this.#describe(error)

    async function* events(): AsyncGenerator<string, void> {
      try {
        let authorizedAtMs = clock.nowMs()
        let welcome: string | undefined
        let current = access
        for await (const batch of stream.read(after)) {
          if (clock.nowMs() - authorizedAtMs >= AUTHORIZATION_MS) {
            current = await authorize()
            authorizedAtMs = clock.nowMs()
            if (current.user !== access.user || current.database !== access.database)
              throw new SyncError('UNAVAILABLE', 'the login has changed')
          }
          const rights: Welcome = { user: current.user, canWrite: current.canWrite === true }
          if (welcome !== JSON.stringify(rights)) yield (welcome = JSON.stringify(rights))
          yield batch
        }
      } catch (error) {
        ended.abort()
        yield JSON.stringify({ error: describe(error) })
      }
    }
    return respondEvents(events(), ended.abort)
  }

  #joinFeed(db: Database): SharedFeed {
    let feed = this.#feeds.get(db.name)
    if (!feed || feed.failure) this.#feeds.set(db.name, (feed = new SharedFeed(db, this.#tables)))
    feed.users++
    return feed
  }

  #leaveFeed(feed: SharedFeed): void {
    if (--feed.users > 0) return
    feed.close()
    if (this.#feeds.get(feed.db.name) === feed) this.#feeds.delete(feed.db.name)
  }

  /** Returns what the device is told of an error. That is never a text of the cluster or the service. */
  #describe(error: unknown): SyncProblem {
    if (error instanceof SyncError) return { code: error.code, message: error.message }
    const isPassing =
      error instanceof QuorumliteError && (error.retryable || PASSING_CODES.test(error.code))
    if (!isPassing) this.#onError(error)
    const detail = error instanceof QuorumliteError ? ` (${error.code})` : ''
    return { code: 'UNAVAILABLE', message: `the server cannot sync at the moment${detail}` }
  }
}

/** A lone surrogate would be stored as U+FFFD, so two users could share their devices. */
function isUser(user: unknown): boolean {
  return typeof user === 'string' && user.length <= USER_CHARS_MAX && /^\P{Cs}+$/u.test(user)
}

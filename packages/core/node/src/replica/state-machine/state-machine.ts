import assert from 'node:assert'
import {
  ConfChangeType,
  EntryType,
  decodeConfChange,
  type ConfChange,
  type ConfState,
  type Entry,
} from '@quorumlite/raft'
import {
  decodeEntryPayload,
  DATABASES_MAX,
  QuorumliteError,
  CLUSTER_VERSION_MIN,
  formatsOf,
  checksumToHex,
  decodeReplicatedState,
  encodeRecordedResult,
  encodeReplicatedState,
  errorToFailure,
  type AdoptDraft,
  type BeginDraft,
  readCommitHeader,
  COMMIT_HEADER,
  ONLINE_DRAFTS_VERSION,
  pageNumbersOf,
  REQUEST_IDENTITY_VERSION,
  type RequestOutcome,
  type ChangeAccess,
  type ChangeFleet,
  DIRECTORY_DATABASE,
  type FleetState,
  type Commit,
  type CopyDatabase,
  type CreateDatabase,
  type DropDatabase,
  type EntryPayload,
  type Fragment,
  type RequestKey,
  type SetSizeLimit,
  databaseFull,
  type TermStart,
} from '@quorumlite/wire'
import { AccessTable } from './access-table.ts'
import type { ApplyResult, RejectionReason } from './apply-result.ts'
import { DatabaseCatalog, type Database } from './database-catalog.ts'
import { timeAfter } from './entry-time.ts'
import {
  acceptsCommits,
  dropRefusal,
  fleetRequired,
  isLocalAccessChange,
  ownsGrants,
} from './fleet/index.ts'
import { MemberTable } from './member-table.ts'
import { ForeignKeysLeftOff } from './foreign-keys-left-off.ts'
import { FragmentedCommits } from './fragmented-commits.ts'
import { addPages } from './page-bitmap.ts'
import { termStartsAfter } from './term-starts.ts'
import { RequestClaims } from './request-claims.ts'
import { SessionTable } from './session-table.ts'
import { rulesOf, type VersionRules } from './version-rules.ts'

const NONE: ApplyResult = { kind: 'none' }
const NO_OTHERS: readonly RequestOutcome[] = []

/** Applies a configuration change to the Raft node and returns the resulting configuration. */
export type ApplyConfChange = (change: ConfChange) => ConfState

const NO_MEMBERS: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}

/**
 * A Raft group's replicated state, excluding pages: sessions, databases and members. It is a pure
 * function of the log: the same entries produce the same state and results on every node.
 * `test/architecture-state-machine.test.ts` lists what this directory may import.
 *
 * The exception is error text. The messages and hints of errors generated here are recorded in the
 * session table, and may differ between releases. Neither that text nor its size (`resultBytes`)
 * may ever affect how an entry is applied, and encoded states must not be compared across nodes.
 * Error codes must be the same on every node.
 */
export class StateMachine {
  clusterId: Uint8Array
  timelineId: Uint8Array
  access: AccessTable = new AccessTable()
  sessions: SessionTable = new SessionTable()
  claims: RequestClaims = new RequestClaims()
  databases: DatabaseCatalog = new DatabaseCatalog()
  members: MemberTable = new MemberTable()
  fragments: FragmentedCommits = new FragmentedCommits()
  foreignKeysLeftOff: ForeignKeysLeftOff = new ForeignKeysLeftOff()
  /** Set if the cluster is a part of a fleet. */
  fleet: FleetState | undefined = undefined
  appliedIndex = 0
  appliedTerm = 0
  confState: ConfState = NO_MEMBERS
  logClockMs = 0
  /** Milliseconds since 1970: the time of the last applied entry that has one, or 0. */
  timeMs = 0
  /** Where the most recent terms began, the oldest first. */
  termStarts: readonly TermStart[] = []
  /** The log and the state use only formats of this version. It never decreases. */
  clusterVersion: number = CLUSTER_VERSION_MIN

  /** Creates an empty state. */
  constructor(clusterId: Uint8Array, timelineId: Uint8Array) {
    this.clusterId = clusterId
    this.timelineId = timelineId
  }

  static decode(bytes: Uint8Array): StateMachine {
    const state = new StateMachine(NO_BYTES, NO_BYTES)
    state.restore(bytes)
    return state
  }

  /**
   * Replaces the whole state by an encoded one, in place: components keep their reference to this
   * object.
   */
  restore(bytes: Uint8Array): void {
    const state = decodeReplicatedState(bytes)
    const { databases, nextDatabaseId, databasePagesMax } = state
    this.clusterId = state.clusterId.slice()
    this.timelineId = state.timelineId.slice()
    this.access = AccessTable.decode(state)
    this.sessions = SessionTable.decode(state.sessions)
    this.claims = RequestClaims.decode(state.requestClaims)
    this.databases = DatabaseCatalog.decode(databases, nextDatabaseId, databasePagesMax, state)
    this.foreignKeysLeftOff = new ForeignKeysLeftOff(state.foreignKeysLeftOff)
    this.fleet = state.fleet
    this.databases.isUnconfirmed = Boolean(state.fleet?.unconfirmedIndex)
    this.members = MemberTable.decode(state)
    this.fragments = new FragmentedCommits()
    this.appliedIndex = state.appliedIndex
    this.appliedTerm = state.appliedTerm
    this.confState = state.confState
    this.logClockMs = state.logClockMs
    this.timeMs = state.timeMs ?? 0
    this.termStarts = state.termStarts ?? []
    this.#setClusterVersion(state.clusterVersion)
  }

  encode(): Uint8Array {
    return encodeReplicatedState({
      clusterVersion: this.clusterVersion,
      appliedIndex: this.appliedIndex,
      appliedTerm: this.appliedTerm,
      confState: this.confState,
      logClockMs: this.logClockMs,
      timeMs: this.timeMs,
      termStarts: this.termStarts,
      fleet: this.fleet,
      foreignKeysLeftOff: this.foreignKeysLeftOff.encode(),
      databases: this.databases.encode(),
      ...this.databases.encodeDrafts(),
      sessions: this.sessions.encode(),
      requestClaims: this.claims.encode(),
      ...this.access.encode(),
      members: this.members.all(),
      nextDatabaseId: this.databases.nextId,
      voterTarget: this.members.voterTarget,
      roleSettings: this.members.roleSettings,
      roleChanges: this.members.roleChanges,
      nextNodeId: this.members.nextNodeId,
      removedNodes: this.members.removed(),
      expiredNodes: this.members.expired(),
      clusterId: this.clusterId,
      timelineId: this.timelineId,
      databasePagesMax: this.databases.pagesMax,
    })
  }

  get rules(): VersionRules {
    return rulesOf(this.clusterVersion)
  }

  /** Whether no fragmented commit is open. A checkpoint or a snapshot may only be taken then. */
  get isAtCommitBoundary(): boolean {
    return this.fragments.firstIndex === Infinity
  }

  /**
   * Applies the next committed entry. A caller that has already decoded it passes `payload`. An
   * entry with invalid content is rejected and never fails an assertion, which would stop every node.
   */
  apply(
    entry: Entry,
    applyConfChange: ApplyConfChange,
    payload: EntryPayload | undefined = decodePayload(entry),
  ): ApplyResult {
    if (entry.index !== this.appliedIndex + 1 || entry.term < this.appliedTerm)
      assert.fail(
        `entry ${entry.index} of term ${entry.term} does not follow entry ${this.appliedIndex} of term ${this.appliedTerm}`,
      )
    this.fragments.enterTerm(entry.term)
    const isFirstOfTerm = entry.term !== this.appliedTerm
    // A new term ends all drafts, because only the leader that began a draft has its remaining
    // pages.
    if (isFirstOfTerm) this.databases.endAllDrafts()
    let result = NONE
    if (entry.type === EntryType.confChange) result = this.#configure(entry, applyConfChange)
    else if (payload) result = this.#applyPayload(entry, payload)
    const applied = { index: entry.index, isFirstOfTerm, timeMs: payload?.timeMs }
    if (this.rules.recordsTermStarts) this.termStarts = termStartsAfter(this.termStarts, applied)
    this.appliedIndex = entry.index
    this.appliedTerm = entry.term
    return result
  }

  #applyPayload(entry: Entry, payload: EntryPayload): ApplyResult {
    this.logClockMs = Math.max(this.logClockMs, payload.logClockMs)
    this.timeMs = timeAfter(this.timeMs, payload.timeMs)
    this.sessions.expire(this.logClockMs)
    switch (payload.body.kind) {
      case 'commit':
        return this.#commit(entry, payload.body.value, NO_OTHERS)
      case 'groupCommit':
        return this.#commit(entry, payload.body.value.commit, payload.body.value.others)
      case 'fragment':
        return this.#addFragment(entry, payload.body.value)
      case 'beginDraft':
        return this.#beginDraft(entry, payload.body.value)
      case 'adoptDraft':
        return this.#adoptDraft(entry, payload.body.value)
      case 'dropDraft':
        return this.#dropDraft(payload.body.value.draft)
      case 'raiseClusterVersion':
        this.#setClusterVersion(Math.max(this.clusterVersion, payload.body.value.version))
        return NONE
      case 'openSession':
        this.sessions.open(entry.index, payload.body.value, this.logClockMs)
        return NONE
      case 'keepSessions':
        this.sessions.keep(payload.body.value, this.logClockMs)
        return NONE
      case 'closeSession':
        this.sessions.close(payload.body.value.session)
        return NONE
      case 'claimRequest':
        this.claims.add(payload.body.value)
        return NONE
      case 'eraseResults':
        this.sessions.eraseResults()
        return NONE
      case 'reportForeignKeys':
        this.foreignKeysLeftOff.apply(payload.body.value, ({ database, token }) =>
          Boolean(this.databases.get(database) && (token === '' || this.access.token(token))),
        )
        return NONE
      case 'notExecuted':
        return this.#completeAsNotExecuted(entry, payload.body.value.request)
      case 'createDatabase':
        return this.#create(entry, payload.body.value)
      case 'changeAccess':
        return this.#changeAccess(entry, payload.body.value)
      case 'changeFleet':
        return this.#changeFleet(entry, payload.body.value)
      case 'dropDatabase':
        return this.#drop(entry, payload.body.value)
      case 'copyDatabase':
        return this.#copy(entry, payload.body.value)
      case 'setSizeLimit':
        return this.#setSizeLimit(entry, payload.body.value)
    }
  }

  #setClusterVersion(version: number): void {
    // Throws if this node is too old for the entries that follow.
    formatsOf(version)
    this.clusterVersion = version
  }

  #commit(entry: Entry, commit: Commit, others: readonly RequestOutcome[]): ApplyResult {
    const database = this.databases.get(commit.database) ?? this.databases.getDraft(commit.database)
    const { pages, fragments: count } = commit
    const reject = (reason: RejectionReason): ApplyResult => {
      if (count > 0) this.fragments.discard(commit.database)
      return { kind: 'rejected', reason }
    }
    if (!database) return reject('unknownDatabase')
    if (this.fleet && !acceptsCommits(this, database)) return reject('notActive')
    // Leaders propose a commit only in the term in which they executed it. The state machine checks
    // that anyway, so that safety does not depend on it.
    if (commit.term !== entry.term) return reject('termMismatch')
    // The commit was executed on a state that never came to be, because an earlier entry was
    // rejected or replaced.
    if (commit.baseSequence !== database.sequence) return reject('baseMismatch')
    const isOne = others.length === 0 && commit.count === 0
    const reason = isOne ? this.#whyNotNew(commit.request) : this.#whyNotAllNew(commit, others)
    if (reason) return reject(reason)
    const { commitId } = commit
    const { sequence } = database
    const fragmented =
      count > 0 ? this.fragments.find(database.id, { commitId, count, sequence }) : undefined
    if (count > 0 && !fragmented) return reject('incompleteFragments')
    const header = pages.length > 0 ? readCommitHeader(pages) : undefined
    if (!header && (pages.length > 0 || fragmented)) return reject('incompleteFragments')
    if (fragmented) this.fragments.complete(fragmented)
    if (header) {
      this.fragments.discard(database.id)
      this.#recordTargetChanges(database, pages, COMMIT_HEADER.bytes, header.pageCount)
      this.databases.change(database, header.pageCount, header.checksumAfter)
    }
    this.#record(entry, commit)
    for (const answer of others) this.#record(entry, answer)
    return { kind: 'committed', database, pages: header ? pages : undefined, fragmented }
  }

  #addFragment(entry: Entry, fragment: Fragment): ApplyResult {
    const database = this.databases.get(fragment.database)
    if (!database || fragment.term !== entry.term) return NONE
    const fragmented = this.fragments.add(fragment, entry.index, database.sequence)
    if (!fragmented) return NONE
    this.#recordTargetChanges(database, fragment.pages, 0, database.pageCount)
    return { kind: 'fragment', fragmented, pages: fragment.pages }
  }

  /**
   * Tells the drafts of a database that it writes the page records of `bytes` from `start` on, and
   * loses its pages after `keptCount`. An adoption undoes these changes, so a peer that has applied
   * them needs those pages again.
   */
  #recordTargetChanges(
    target: Database,
    bytes: Uint8Array,
    start: number,
    keptCount: number,
  ): void {
    if (!this.databases.hasDrafts || this.clusterVersion < ONLINE_DRAFTS_VERSION) return
    for (const changes of this.databases.changesOf(target)) {
      for (const pgno of pageNumbersOf(bytes, start)) addPages(changes, pgno, pgno)
      addPages(changes, keptCount + 1, target.pageCount)
    }
  }

  #beginDraft(
    { index }: Entry,
    { target, baseSequence, page1, checksum }: BeginDraft,
  ): ApplyResult {
    const source = this.databases.get(target)
    if (!source) return { kind: 'rejected', reason: 'unknownDatabase' }
    if (baseSequence !== source.sequence) return { kind: 'rejected', reason: 'baseMismatch' }
    const blank = page1.length > 0 ? checksumToHex(checksum) : undefined
    const database = this.databases.beginDraft(source, blank, index)
    if (!blank) return { kind: 'copied', database, source }
    return { kind: 'created', database, page1: page1.slice() }
  }

  #adoptDraft(entry: Entry, adopt: AdoptDraft): ApplyResult {
    const draft = this.databases.getDraft(adopt.draft)
    if (!draft) return { kind: 'rejected', reason: 'unknownDatabase' }
    this.databases.endDraft(draft)
    const database = this.databases.get(draft.target)
    assert(database, 'dropping a database ends its drafts')
    if (!acceptsCommits(this, database)) return { kind: 'rejected', reason: 'notActive' }
    if (adopt.baseSequence !== database.sequence)
      return { kind: 'rejected', reason: 'baseMismatch' }
    const isComplete = checksumToHex(adopt.checksum) === draft.checksum
    const reason = isComplete ? this.#whyNotNew(adopt.request) : 'incompleteDraft'
    if (reason) return { kind: 'rejected', reason }
    this.fragments.discard(database.id)
    this.#recordTargetChanges(database, NO_BYTES, 0, 0)
    this.databases.adopt(database, draft, entry.index)
    this.#complete(entry, adopt.request, adopt.result)
    return { kind: 'adopted', database, draft }
  }

  #dropDraft(id: number): ApplyResult {
    const draft = this.databases.getDraft(id)
    if (draft) this.databases.endDraft(draft)
    const database = this.databases.get(id)
    return database?.provisional ? this.#dropDatabase(database) : NONE
  }

  #create(entry: Entry, create: CreateDatabase): ApplyResult {
    const reason = this.#whyNotNew(create.request)
    if (reason) return { kind: 'rejected', reason }
    // A provisional database with this name is still blank, so it can serve as the new database.
    const blank = this.databases.provisional.get(create.name)
    if (blank && !create.provisional) this.databases.confirm(blank)
    const result = blank ? EMPTY_RESULT : this.#resultWithoutCreation(create)
    if (result) return this.#completeUnchanged(entry, create.request, result)
    const checksum = checksumToHex(create.checksum)
    const database = this.databases.create(create.name, checksum, entry.index, create.provisional)
    this.#complete(entry, create.request, EMPTY_RESULT)
    return { kind: 'created', database, page1: create.page1.slice() }
  }

  /**
   * Copies a database. The copy has the content of the source at this entry, which includes all
   * writes that were acknowledged before the request.
   */
  #copy(entry: Entry, copy: CopyDatabase): ApplyResult {
    const reason = this.#whyNotNew(copy.request)
    if (reason) return { kind: 'rejected', reason }
    const result = this.#resultWithoutCreation(copy)
    if (result) return this.#completeUnchanged(entry, copy.request, result)
    const source = this.databases.find(copy.source)
    if (!source) return this.#completeUnchanged(entry, copy.request, this.#absent(copy.source))
    const pagesMax = this.rules.copyPagesMax(this.databases, source)
    if (source.pageCount > pagesMax) {
      const error = databaseFull(source.name, source.pageCount, pagesMax)
      return this.#completeUnchanged(entry, copy.request, failure(error))
    }
    const database = this.databases.copy(source, copy.name, entry.index)
    this.#complete(entry, copy.request, EMPTY_RESULT)
    return { kind: 'copied', database, source }
  }

  #setSizeLimit(entry: Entry, { database: name, pagesMax, request }: SetSizeLimit): ApplyResult {
    const reason = this.#whyNotNew(request)
    if (reason) return { kind: 'rejected', reason }
    const database = name === '' ? undefined : this.databases.find(name)
    if (!database && name !== '') return this.#completeUnchanged(entry, request, this.#absent(name))
    if (database && !this.databases.isWritable(database))
      return { kind: 'rejected', reason: 'notActive' }
    if (database) database.pagesMax = pagesMax
    else this.databases.pagesMax = pagesMax
    this.#complete(entry, request, EMPTY_RESULT)
    const pagesMaxNow = database ? database.pagesMax : this.databases.defaultPagesMax
    return { kind: 'limited', database: database?.id ?? 0, pagesMax: pagesMaxNow }
  }

  /**
   * Returns the result of a request that must not create a database, because the name is taken or
   * there are too many databases. Returns undefined if the database may be created.
   */
  #resultWithoutCreation(request: { name: string; ifNotExists: boolean }): Uint8Array | undefined {
    if (this.databases.find(request.name)) {
      return request.ifNotExists ? EMPTY_RESULT : failed('DATABASE_EXISTS', request.name)
    }
    if (this.databases.provisional.has(request.name)) return failed('DATABASE_EXISTS', request.name)
    const isDirectory = request.name === DIRECTORY_DATABASE
    if (this.rules.needsFleetClient(this) && !isDirectory)
      return failure(fleetRequired('create a database'))
    // A cluster that has the maximum of databases must be able to bootstrap the fleet that relieves it.
    if (isDirectory && this.rules.exemptsDirectory) return undefined
    return this.databases.size < DATABASES_MAX ? undefined : failed('LIMIT_REACHED', '')
  }

  #drop(entry: Entry, drop: DropDatabase): ApplyResult {
    const reason = this.#whyNotNew(drop.request)
    if (reason) return { kind: 'rejected', reason }
    const database = this.databases.find(drop.name)
    if (!database) {
      const isGone = this.databases.whyAbsent(drop.name).code === 'DATABASE_NOT_FOUND'
      const result = drop.ifExists && isGone ? EMPTY_RESULT : this.#absent(drop.name)
      return this.#completeUnchanged(entry, drop.request, result)
    }
    if (!this.databases.isWritable(database)) return { kind: 'rejected', reason: 'notActive' }
    const refusal = dropRefusal(this, drop.name)
    if (refusal) return this.#completeUnchanged(entry, drop.request, failure(refusal))
    this.#complete(entry, drop.request, EMPTY_RESULT)
    return this.#dropDatabase(database)
  }

  #dropDatabase(database: Database): ApplyResult {
    this.databases.drop(database)
    this.fragments.discard(database.id)
    this.rules.recordDrop(this, database)
    if (ownsGrants(this)) this.access.onDropped(database.name)
    return { kind: 'dropped', database }
  }

  #changeAccess(entry: Entry, { change, request }: ChangeAccess): ApplyResult {
    const reason = this.#whyNotNew(request)
    if (reason) return { kind: 'rejected', reason }
    if (this.rules.needsFleetClient(this) && !isLocalAccessChange(this.access, change))
      return this.#completeUnchanged(entry, request, failure(fleetRequired('change permissions')))
    const hasDatabase = (name: string): boolean => this.databases.find(name) !== undefined
    const error = this.access.apply(change, entry.index, hasDatabase, this.clusterVersion)
    this.#complete(entry, request, error ? failure(error) : EMPTY_RESULT)
    return NONE
  }

  #changeFleet(entry: Entry, change: ChangeFleet): ApplyResult {
    const reason = this.#whyNotNew(change.request)
    if (reason) return { kind: 'rejected', reason }
    const outcome = this.rules.applyFleetChange(this, change, entry.index)
    if (outcome instanceof QuorumliteError)
      return this.#completeUnchanged(entry, change.request, failure(outcome))
    if (outcome.kind === 'dropped') this.fragments.discard(outcome.database.id)
    this.#complete(entry, change.request, EMPTY_RESULT)
    return outcome
  }

  #absent(name: string): Uint8Array {
    return failure(this.databases.whyAbsent(name))
  }

  /** Records the result of a request that changed nothing. */
  #completeUnchanged(entry: Entry, request: RequestKey, result: Uint8Array): ApplyResult {
    this.#complete(entry, request, result)
    return NONE
  }

  #completeAsNotExecuted(entry: Entry, key: RequestKey): ApplyResult {
    if (this.sessions.lookup(key.session, key.sequenceNumber).kind !== 'new') return NONE
    this.#complete(entry, key, NOT_EXECUTED_RESULT)
    return NONE
  }

  #configure(entry: Entry, applyConfChange: ApplyConfChange): ApplyResult {
    const change = decodeConfChange(entry.data)
    if (!change) throw unknownConfChange(entry)
    this.confState = applyConfChange(change)
    if (change.context.length > 0) {
      const context = this.rules.decodeMemberChange(change.context)
      this.members.apply(context, entry.index)
      this.access.onJoined(context.member.peerId)
    }
    for (const single of change.changes) {
      if (single.type === ConfChangeType.remove) this.members.remove(single.nodeId)
    }
    this.rules.onConfigured?.(this.members, this.confState)
    return { kind: 'configured', confState: this.confState }
  }

  /**
   * Returns why the request must not run, or undefined if it may. Session 0 always may: it is used
   * by internal commands, whose results are not recorded.
   */
  #whyNotNew(key: RequestKey): RejectionReason | undefined {
    if (key.session === 0) return undefined
    const lookup = this.sessions.lookup(key.session, key.sequenceNumber)
    if (lookup.kind === 'new') return undefined
    return lookup.kind === 'unknownSession' ? 'unknownSession' : 'alreadyCompleted'
  }

  #whyNotAllNew(
    first: RequestOutcome,
    others: readonly RequestOutcome[],
  ): RejectionReason | undefined {
    return this.#areNew(first) && others.every(this.#areNew) ? undefined : 'notAllNew'
  }

  readonly #areNew = ({ request: { session, sequenceNumber }, count }: RequestOutcome): boolean => {
    return session === 0 || this.sessions.areNew(session, sequenceNumber, Math.max(count, 1))
  }

  #complete(entry: Entry, request: RequestKey, result: Uint8Array): void {
    this.#record(entry, { request, result, count: 0 })
  }

  #record({ index }: Entry, { request, result, count }: RequestOutcome): void {
    if (request.session === 0) return
    // Earlier cluster versions store no fingerprints, and all members must have the same state.
    const key =
      this.clusterVersion < REQUEST_IDENTITY_VERSION
        ? { ...request, fingerprints: undefined }
        : request
    this.sessions.complete({ request: key, result: result.slice(), count }, index, this.logClockMs)
  }
}

/**
 * Decodes the data of an entry. Returns undefined for a configuration change, and for the empty
 * entry that begins a term.
 */
export function decodePayload({ type, data }: Entry): EntryPayload | undefined {
  return type === EntryType.normal && data.length > 0 ? decodeEntryPayload(data) : undefined
}

/**
 * The error for an unknown configuration change. It is fatal, because nodes that disagree about the
 * voters could elect two leaders.
 */
function unknownConfChange({ index, data }: Entry): QuorumliteError {
  return new QuorumliteError(
    'FORMAT_VERSION',
    `this release does not support the format (${data[0]}) or type of the configuration change in log entry ${index}`,
  )
}

const NO_BYTES = new Uint8Array(0)
const NOT_EXECUTED_RESULT = encodeRecordedResult({ kind: 'notExecuted' })
const EMPTY_RESULT = encodeRecordedResult({ kind: 'ok', value: { results: [] } })

const FAILURE_MESSAGES = {
  DATABASE_EXISTS: (name: string) => `database '${name}' already exists`,
  // `failureToError` matches this exact message to append the limit's name.
  LIMIT_REACHED: () => `the cluster has ${DATABASES_MAX} databases`,
}

function failed(code: keyof typeof FAILURE_MESSAGES, name: string): Uint8Array {
  return failure(new QuorumliteError(code, FAILURE_MESSAGES[code](name)))
}

function failure(error: QuorumliteError): Uint8Array {
  return encodeRecordedResult({ kind: 'failure', value: errorToFailure(error) })
}

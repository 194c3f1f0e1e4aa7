// Entries of the replicated log.

import type { AccessChange } from '../access/messages.ts'
import type { OneOf } from './one-of.ts'

export interface EntryPayload {
  /** Never decreases along the log. */
  readonly logClockMs: number
  readonly body: EntryBody
}

export type EntryBody = OneOf<EntryBodies>

export interface EntryBodies {
  readonly commit: Commit
  readonly groupCommit: GroupCommit
  readonly raiseClusterVersion: RaiseClusterVersion
  readonly openSession: OpenSession
  readonly keepSessions: KeepSessions
  readonly closeSession: CloseSession
  readonly notExecuted: NotExecuted
  readonly createDatabase: CreateDatabase
  readonly dropDatabase: DropDatabase
  readonly copyDatabase: CopyDatabase
  readonly setSizeLimit: SetSizeLimit
  readonly changeAccess: ChangeAccess
  readonly fragment: Fragment
}

/** Identifies a write. Session 0 is for internal commands, whose results are not stored. */
export interface RequestKey {
  readonly session: number
  readonly sequenceNumber: number
  /** The client has received the results of all lower sequence numbers. They are never executed again. */
  readonly lowWatermark: number
}

/** The result of a write, or of coalesced writes with consecutive sequence numbers. */
export interface RequestOutcome {
  /** The key of the first write. */
  readonly request: RequestKey
  /** An encoded RecordedResult; for coalesced writes an encoded ResultList. */
  readonly result: Uint8Array
  /** Number of coalesced writes; 0 for a single write. */
  readonly count: number
}

/** One SQLite commit, or the result of a request that wrote nothing. */
export interface Commit extends RequestOutcome {
  readonly database: number
  /** The term in which the leader executed it. */
  readonly term: number
  /** The database's sequence number before this commit. */
  readonly baseSequence: number
  /** Encoded page records; with `fragments` only their header. Empty if no page was written. */
  readonly pages: Uint8Array
  /** If > 0: the pages are in this many preceding fragments. */
  readonly fragments: number
  /** Identifies the fragments. */
  readonly commitId: number
}

/** One SQLite commit that answers several requests. */
export interface GroupCommit {
  /** Has the result of the first request. */
  readonly commit: Commit
  /** The results of the other requests, in execution order. */
  readonly others: readonly RequestOutcome[]
}

/** A part of the pages of a commit that exceeds the size of an entry. */
export interface Fragment {
  readonly database: number
  readonly term: number
  /** The same for all fragments of one commit, unique within the term. */
  readonly commitId: number
  /** From 0. */
  readonly ordinal: number
  readonly pages: Uint8Array
}

/** Later entries and states may use the formats of this version. */
export interface RaiseClusterVersion {
  readonly version: number
}

export interface OpenSession {
  readonly ttlMs: number
  /** The peer id of the client. */
  readonly peer: string
  /** Ends the oldest session that has never written, if there is one. */
  readonly replacesUnused: boolean
  /** The id of the principal that may use the session. Undefined for the cluster secret. */
  readonly owner?: number
}

export interface KeepSessions {
  readonly sessions: readonly number[]
  /** Low watermarks of the sessions, in the same order. May be shorter. */
  readonly lowWatermarks: readonly number[]
}

export interface CloseSession {
  readonly session: number
}

export interface NotExecuted {
  readonly request: RequestKey
}

export interface ChangeAccess {
  readonly change: AccessChange
  readonly request: RequestKey
}

export interface CreateDatabase {
  readonly name: string
  readonly page1: Uint8Array
  /** 8 bytes, little-endian. */
  readonly checksum: Uint8Array
  readonly request: RequestKey
  readonly ifNotExists: boolean
}

export interface DropDatabase {
  readonly name: string
  readonly request: RequestKey
  readonly ifExists: boolean
}

/** Creates a database with the content of another one at this entry. */
export interface CopyDatabase {
  readonly source: string
  readonly name: string
  readonly request: RequestKey
  readonly ifNotExists: boolean
}

/** Sets the size limit of a database. */
export interface SetSizeLimit {
  /** Empty: sets the default for all databases. */
  readonly database: string
  /** 0: removes the limit. */
  readonly pagesMax: number
  readonly request: RequestKey
}

import type { StatisticsUpdate, UploadedFile } from '@quorumlite/sql'
import type {
  AccessChange,
  CaptureRequest,
  EncodedWrites,
  FleetChange,
  GrantCommit,
  PutCommitRequest,
} from '@quorumlite/wire'

/** The client stream on which a write arrived. Streams get the write lock of a database round-robin. */
export interface WriteOrigin {
  /** The id of the stream, which is unique on this node. */
  readonly id: number
  /** The id of the principal that the client has logged in as. */
  readonly principal: number
  /**
   * Whether the stream of a token was closed, so that its waiting writes must not run. See
   * `Login.hasEnded`.
   */
  readonly hasLoginEnded?: boolean
  /** Whether the principal has the role `admin` for a database. */
  isAdminOf(database: string): boolean
  /** Calls `then` when the stream accepts more responses, or is closed. */
  whenDrained(then: () => void): void
}

/** An operation whose content the client has sent. */
interface FromClient {
  /**
   * The buffer of the content, if that was uploaded. The buffer is transferred to the SQL worker
   * without a copy, so the operation cannot run a second time.
   */
  readonly upload?: ArrayBuffer
}

/** What a request with a sequence number asks for. */
export type WriteOperation = Action & { readonly origin?: WriteOrigin }

type Action =
  /** One transaction of statements, or coalesced writes: a transaction for each statement. */
  | ({
      readonly kind: 'execute'
      readonly writes: EncodedWrites
      /** A request about the change feed, which runs instead of statements. */
      readonly capture?: CaptureRequest
      /** Planner statistics, which the leader stores instead of running statements. */
      readonly statistics?: StatisticsUpdate
      readonly timeoutMs?: number
    } & FromClient)
  | {
      readonly kind: 'import'
      readonly database: string
      readonly file: UploadedFile
      readonly create: boolean
    }
  | {
      readonly kind: 'createDatabase'
      readonly name: string
      readonly ifNotExists: boolean
      readonly provisional?: boolean
    }
  | { readonly kind: 'dropDatabase'; readonly name: string; readonly ifExists: boolean }
  | {
      readonly kind: 'copyDatabase'
      readonly source: string
      readonly name: string
      readonly ifNotExists: boolean
    }
  /**
   * Sets the size limit of one database or, with an empty name, of all databases that have no limit
   * of their own. 0 pages remove the limit.
   */
  | { readonly kind: 'setSizeLimit'; readonly database: string; readonly pagesMax: number }
  | { readonly kind: 'changeAccess'; readonly change: AccessChange }
  | { readonly kind: 'changeFleet'; readonly change: FleetChange }
  | ({ readonly kind: 'putCommit' } & PutCommitRequest)
  /**
   * COMMIT of an interactive transaction. It cannot run again: if its speculative commit is lost,
   * so is the transaction.
   */
  | {
      readonly kind: 'commit'
      readonly transaction: number
      readonly database: number
      readonly grant?: GrantCommit | undefined
    }
  /**
   * Asks for the outcome of the sequence number. If there is none, records that the request was not
   * executed.
   */
  | { readonly kind: 'outcome' }

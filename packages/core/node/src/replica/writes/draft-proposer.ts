import type {
  DraftPart,
  DraftWanted,
  Executed,
  PublishedIndex,
  SqlClient,
  Started,
} from '@quorumlite/sql'
import {
  COMMIT_HEADER,
  QuorumliteError,
  checksumFromHex,
  errorToFailure,
  readCommitField,
} from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { ApplyResult } from '../state-machine/apply-result.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { CommitProposer, Retry } from './commit-proposer.ts'
import type { DirtyPageBudget } from './dirty-page-budget.ts'
import type { DraftMembers } from './draft-members.ts'
import type { DraftProgress, PendingWrite, PendingWrites } from './pending-writes.ts'
import type { WriterEpochs } from './writer-epochs.ts'

export interface DraftProposerOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly published: PublishedIndex
  readonly pending: PendingWrites
  readonly epochs: WriterEpochs
  readonly commits: CommitProposer
  readonly members: DraftMembers
  readonly dirtyPages: DirtyPageBudget
  readonly limits: NodeLimits
  readonly blank: Started
  readonly onFailure: (cause: unknown) => void
}

/** After another entry, this many parts expect more of them. */
const SHARED_PARTS = 8

const NO_BYTES = new Uint8Array(0)
/** The commit fields for a part of a draft, which answers no request and is not fragmented. */
const NO_REQUEST = {
  request: { session: 0, sequenceNumber: 0, lowWatermark: 0 },
  result: NO_BYTES,
  count: 0,
  fragments: 0,
  commitId: 0,
}

/**
 * Replicates the pages of long writes in parts, as ordinary commits of a draft, so checkpoints and
 * snapshots continue between them. Only the final adoption of the draft changes the database and
 * records the result. Until then, the write can fail without a trace.
 */
export class DraftProposer {
  readonly #options: DraftProposerOptions
  readonly #running = new Set<DraftTransfer>()

  constructor(options: DraftProposerOptions) {
    this.#options = options
    options.sql.on('batchEnd', () => this.tick())
    options.sql.on('draftWanted', (wanted) => void this.#replicate(wanted).catch(options.onFailure))
  }

  /** Wakes the running drafts, so that each checks whether it can continue. */
  tick(): void {
    for (const transfer of this.#running) transfer.wake()
  }

  /** Proposes that the database adopts the draft of a write, whose parts are all proposed. */
  adopt(write: PendingWrite, executed: Executed, retry: Retry): void {
    const { epochs, commits } = this.#options
    const { id, checksum } = executed.draft!
    write.draft = undefined
    if (epochs.isCurrent(executed)) {
      const baseSequence = epochs.hold(executed.database)
      const draft = { draft: id, baseSequence, checksum: checksumFromHex(checksum) }
      return commits.propose([write], executed, retry, draft)
    }
    this.#drop(id, executed.term)
    // This runs the write again, as for any commit of an old epoch, or fails it if its database is gone.
    commits.propose([write], executed, retry)
  }

  async #replicate(wanted: DraftWanted): Promise<void> {
    const { sql, epochs } = this.#options
    if (!epochs.isCurrent(wanted)) return
    const transfer = new DraftTransfer(this.#options, wanted, this.#running)
    this.#running.add(transfer)
    try {
      await transfer.run()
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      this.#drop(transfer.draft, wanted.term)
      if (transfer.write?.draft === transfer) transfer.write.draft = undefined
      const { database, number } = wanted
      // Otherwise the end of the epoch ends the write.
      if (epochs.isCurrent(wanted))
        sql.send({ kind: 'endDraft', database, number, failure: errorToFailure(error) })
    } finally {
      this.#running.delete(transfer)
    }
  }

  /** The first entry of a later term drops all drafts. */
  #drop(draft: number, term: number): void {
    const { epochs, commits } = this.#options
    if (draft === 0 || term !== epochs.term) return
    commits.proposeInternal({ kind: 'dropDraft', value: { draft } }, { onApplied: () => undefined })
  }
}

/** Replicates the changed pages of one write into a draft, part by part. */
class DraftTransfer implements DraftProgress {
  pagesTotal = 0
  pagesDone = 0
  /** The id of the draft; 0 until its `beginDraft` entry is applied. */
  draft = 0
  write: PendingWrite | undefined
  wake = (): void => undefined
  readonly #options: DraftProposerOptions
  readonly #wanted: DraftWanted
  readonly #all: ReadonlySet<DraftProgress>
  /** The log indexes of the last parts that were applied. */
  readonly #indexes: number[] = []
  /**
   * A member may lag by this many parts, so that it stays within the log that a checkpoint keeps.
   */
  readonly #lagMax: number
  #proposed = 0
  #applied = 0
  /**
   * The applied index without this draft's parts, at the last check. It grows when other entries
   * are applied.
   */
  #others = Infinity
  #sharedUntilPart = 0

  /** @param all the running transfers, which share the disk */
  constructor(options: DraftProposerOptions, wanted: DraftWanted, all: ReadonlySet<DraftProgress>) {
    const { trailingEntries, trailingBytes, fragmentBytesMax } = options.limits
    this.#options = options
    this.#wanted = wanted
    this.#all = all
    this.#lagMax = Math.ceil(Math.min(trailingEntries, trailingBytes / fragmentBytesMax) / 2) || 1
  }

  /**
   * Resolves when all parts are proposed.
   * @throws QuorumliteError if the draft has to be dropped
   */
  async run(): Promise<void> {
    const { sql, members } = this.#options
    const { database, number } = this.#wanted
    await this.#begin()
    for (;;) {
      this.#assertWanted()
      const command = { kind: 'encodeDraftPart', database, number, draft: this.draft } as const
      const { pages, progress, isComplete } = await sql.request(command, 'draftPart')
      if (isComplete) return
      if (progress) await this.#expect(progress)
      await this.#until(() => (pages ? this.#hasRoom() : this.#applied === this.#proposed))
      if (!pages) continue
      members.requireOwnRoom(0)
      this.#proposePart(pages)
      // A round that fits into one part may hold the write lock.
      if (!progress) await this.#yieldToOthers()
    }
  }

  #assertWanted(): void {
    if (this.#options.epochs.isCurrent(this.#wanted)) return
    throw new QuorumliteError(
      'ABORTED',
      "the write was aborted because the leader discarded the database's uncommitted changes",
    )
  }

  /** Asks the members for their free space once, because the later series of parts are small. */
  async #expect({ request, pagesTotal }: NonNullable<DraftPart['progress']>): Promise<void> {
    const { pending, members } = this.#options
    const isFirst = this.pagesTotal === 0
    this.pagesTotal += pagesTotal
    if (!isFirst) return
    this.write = pending.search(({ sqlRequestId }) => sqlRequestId === request)
    if (this.write) this.write.draft = this
    let pagesLeft = 0
    for (const each of this.#all) pagesLeft += each.pagesTotal - each.pagesDone
    await members.requireRoom(pagesLeft)
  }

  /**
   * While other entries are applied, only one part is in flight, so that none waits for more. A pause
   * would not shorten that wait, and would add to the rows that the write has to catch up with.
   */
  async #yieldToOthers(): Promise<void> {
    const others = this.#options.state.appliedIndex - this.#applied
    if (others > this.#others) this.#sharedUntilPart = this.#proposed + SHARED_PARTS
    this.#others = others
    if (this.#proposed < this.#sharedUntilPart)
      await this.#until(() => this.#applied === this.#proposed)
  }

  /**
   * Proposes `beginDraft` before any later commit of the target, and waits until it is applied. It waits
   * even if the write has ended, because only the applied entry tells the id of the draft to drop.
   */
  async #begin(): Promise<void> {
    const { commits, epochs, blank } = this.#options
    const { database: target, isBlank } = this.#wanted
    const content = isBlank
      ? { page1: blank.blankPage1, checksum: checksumFromHex(blank.blankChecksum) }
      : { page1: NO_BYTES, checksum: NO_BYTES }
    const value = { target, baseSequence: epochs.nextBase(target, false), ...content }
    const result = await new Promise<ApplyResult | undefined>((resolve) => {
      commits.proposeInternal(
        { kind: 'beginDraft', value },
        {
          orderingKey: target,
          onApplied: (_entry, applied) => resolve(applied),
          onLost: () => resolve(undefined),
        },
      )
    })
    if (result?.kind === 'created' || result?.kind === 'copied') this.draft = result.database.id
    else throw new QuorumliteError('UNAVAILABLE', 'could not start replicating a large commit')
  }

  #proposePart(pages: Uint8Array): void {
    const { term } = this.#wanted
    const value = {
      ...NO_REQUEST,
      database: this.draft,
      term,
      baseSequence: this.#proposed++,
      pages,
    }
    const count = readCommitField(pages, COMMIT_HEADER.recordCount)
    const { fragmentsInFlightMax } = this.#options.limits
    this.#options.dirtyPages.spend(count)
    const onApplied = ({ index }: { readonly index: number }): void => {
      this.#applied++
      this.pagesDone = Math.min(this.pagesTotal, this.pagesDone + count)
      this.#indexes.push(index)
      if (this.#indexes.length > this.#lagMax + fragmentsInFlightMax) this.#indexes.shift()
      this.wake()
    }
    this.#options.commits.proposeInternal({ kind: 'commit', value }, { onApplied })
  }

  /**
   * Whether another part may be proposed. Only a few may be in flight, which lasts until the SQL
   * worker has published them, because entries of other databases wait behind them.
   */
  #hasRoom(): boolean {
    const { published, members, dirtyPages, limits } = this.#options
    const unpublished = this.#indexes.filter((index) => index > published.index).length
    if (this.#proposed - this.#applied + unpublished >= limits.fragmentsInFlightMax) return false
    return dirtyPages.hasRoom && members.slowestMatch() >= (this.#indexes.at(-this.#lagMax) ?? 0)
  }

  async #until(isMet: () => boolean): Promise<void> {
    for (this.#assertWanted(); !isMet(); this.#assertWanted())
      await new Promise<void>((resolve) => (this.wake = resolve))
  }
}

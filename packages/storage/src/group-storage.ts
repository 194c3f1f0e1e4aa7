// The durable state of one Raft group. Appends go to the journal, all other writes to LevelDB.

import assert from 'node:assert/strict'

import {
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type Snapshot,
  type Term,
  SnapshotTemporarilyUnavailableError,
} from '@quorumlite/raft'

import type { BackgroundTasks } from './background-tasks.ts'
import { checkpointSuperseded } from './errors.ts'
import type { RecoveredGroup } from './group-recovery.ts'
import { GroupWriter } from './group-writer.ts'
import type { Journal } from './journal/journal.ts'
import { GroupLog } from './log/group-log.ts'
import { appendToJournal, assertAppend } from './log/log-append.ts'
import { LogIndex } from './log/log-index.ts'
import { PageBatches } from './pages/page-batches.ts'
import {
  CheckpointPin,
  inspectPageRows,
  listDatabases,
  readPageRows,
} from './pages/page-reading.ts'
import { SpaceReclaimer } from './pages/space-reclaimer.ts'
import { type KeyRange, pageRange, stagingKey } from './rows/keys.ts'
import type { RowStore } from './rows/row-store.ts'
import type { StagingRow } from './rows/rows.ts'
import type { SuperblockChange } from './rows/superblock.ts'
import type { PagePosition } from './snapshots/staged-ranges.ts'
import { SnapshotInstalls } from './snapshots/snapshot-installs.ts'
import type {
  AppendWrite,
  Checkpoint,
  GroupStorage,
  InspectedPages,
  PageWrite,
  PinnedCheckpoint,
  SnapshotStaging,
  StoredPage,
} from './storage.ts'
import type { WriteSequencer } from './write-sequencer.ts'

const NO_CONF_STATE: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}

/** The parts of a node's storage that all groups use. */
export interface SharedStorage {
  readonly level: RowStore
  readonly sequencer: WriteSequencer
  readonly journal: Journal
  readonly tasks: BackgroundTasks
  readonly logCacheBytes: number
}

export class LevelGroupStorage implements GroupStorage {
  readonly id: number
  readonly #shared: SharedStorage
  readonly #onLogShortened: () => Promise<void>
  readonly #writer: GroupWriter
  readonly #reclaimer: SpaceReclaimer
  readonly #installs: SnapshotInstalls
  #log: GroupLog
  #appending = false
  /** The first journal segment that the running append may use; Infinity if there is none. */
  #appendSegment = Infinity
  #appends = 0
  #appendedEntries = 0

  /** `onLogShortened`: called when journal segments may have become obsolete. */
  constructor(
    shared: SharedStorage,
    recovered: RecoveredGroup,
    onLogShortened: () => Promise<void>,
  ) {
    this.id = recovered.id
    this.#shared = shared
    this.#onLogShortened = onLogShortened
    this.#writer = new GroupWriter(shared.sequencer, recovered)
    this.#reclaimer = new SpaceReclaimer(this.#writer, shared)
    this.#installs = new SnapshotInstalls(
      shared.level,
      this.#writer,
      this.#reclaimer,
      recovered,
      (staged, checkpoint, hardState) => this.#switchTo(staged, checkpoint, hardState),
    )
    this.#log = new GroupLog(shared.journal, recovered.log)
    for (const range of recovered.obsoleteRanges) this.#reclaimer.deleteLater(range)
  }

  get hasDurableState(): boolean {
    const { writeNumber, journalRecord } = this.#writer.superblock
    return writeNumber > 0 || journalRecord > 0
  }

  get counters(): { appends: number; appendedEntries: number; writtenPages: number } {
    const { writtenPages } = this.#writer
    return { appends: this.#appends, appendedEntries: this.#appendedEntries, writtenPages }
  }

  /** The first journal segment that this group needs; Infinity if it needs none. */
  get firstSegment(): number {
    const [log, hardState] = [this.#log.firstSegment, this.#writer.hardStateSegment]
    return Math.min(log ?? Infinity, hardState ?? Infinity, this.#appendSegment)
  }

  releaseSegmentsBefore(segment: number): Promise<void> {
    return this.#writer.releaseSegmentsBefore(segment)
  }

  initialState(): { hardState: HardState; confState: ConfState } {
    const { term, vote, commit } = this.#writer.superblock.hardState
    const { checkpoint } = this
    // The commit index on disk may be old, but everything in a checkpoint is committed.
    const hardState = { term, vote, commit: Math.max(commit, checkpoint?.index ?? 0) }
    return { hardState, confState: checkpoint?.confState ?? NO_CONF_STATE }
  }

  entries(lo: Index, hi: Index, maxBytes: number): readonly Entry[] {
    return this.#log.entries(lo, hi, maxBytes)
  }

  term(index: Index): Term {
    return this.#log.term(index)
  }

  firstIndex(): Index {
    return this.#log.firstIndex
  }

  lastIndex(): Index {
    return this.#log.lastIndex
  }

  snapshot(): Snapshot {
    if (this.checkpoint === undefined) throw new SnapshotTemporarilyUnavailableError()
    const { index, term, confState } = this.checkpoint
    return { metadata: { index, term, confState } }
  }

  get checkpoint(): Checkpoint | undefined {
    return this.#writer.checkpoint
  }

  get checkpointTarget(): Index | undefined {
    const { checkpointTarget } = this.#writer.superblock
    return checkpointTarget === 0 ? undefined : checkpointTarget
  }

  async append({ hardState, entries = [], mustSync = false }: AppendWrite): Promise<void> {
    assert(!this.#appending, 'one append runs at a time')
    const { superblock } = this.#writer
    assertAppend(superblock, { hardState, entries })
    const { term, vote } = superblock.hardState
    const onlyCommit =
      hardState === undefined || (hardState.term === term && hardState.vote === vote)
    if (entries.length === 0 && onlyCommit && !mustSync) {
      this.#writer.deferHardState(hardState ?? superblock.hardState)
      return
    }
    this.#appending = true
    try {
      await this.#append(hardState ?? superblock.hardState, entries)
    } finally {
      this.#appending = false
      this.#appendSegment = Infinity
    }
    this.#appends += 1
    this.#appendedEntries += entries.length
  }

  async #append(hardState: HardState, entries: readonly Entry[]): Promise<void> {
    const { journal } = this.#shared
    const { logGeneration: generation, lastIndex } = this.#writer.superblock
    this.#appendSegment = journal.lastSegment
    const end = { group: this.id, generation, lastIndex }
    const appended = await appendToJournal(journal, end, hardState, entries)
    this.#writer.applyAppend(hardState, appended)
    if (appended.records.length > 0) this.#log.replace(appended.records)
  }

  async beginCheckpoint(targetIndex: Index): Promise<void> {
    assert(targetIndex <= this.lastIndex(), 'the log contains the target, to be replayed to it')
    assert(targetIndex >= (this.checkpoint?.index ?? 0), 'checkpoints move forward')
    // Pages may be as new as the target of an unfinished checkpoint.
    assert(
      targetIndex >= this.#writer.superblock.checkpointTarget,
      'a checkpoint includes the target of an unfinished one',
    )
    assert(targetIndex > 0, 'a checkpoint has a log index')
    await this.#writer.write('background', () => ({ checkpointTarget: targetIndex }))
  }

  async writeNewPages(targetIndex: Index, pages: readonly PageWrite[]): Promise<void> {
    const { checkpointTarget, checkpointWrite, generation } = this.#writer.superblock
    assert(targetIndex > checkpointTarget, 'new databases are not in an older checkpoint')
    await this.#writer.writePages(new PageBatches(this.id, generation, pages, targetIndex), () => {
      if (this.#writer.superblock.checkpointWrite !== checkpointWrite) throw checkpointSuperseded()
    })
  }

  async writePages(pages: readonly PageWrite[]): Promise<void> {
    const { checkpointTarget, generation } = this.#writer.superblock
    assert(checkpointTarget > 0, 'pages are written after beginCheckpoint')
    const batches = new PageBatches(this.id, generation, pages, checkpointTarget)
    await this.#writer.writePages(batches, () => this.#assertTarget(checkpointTarget))
  }

  async finishCheckpoint(checkpoint: Checkpoint): Promise<void> {
    const { generation, checkpointTarget } = this.#writer.superblock
    assert(checkpoint.index === checkpointTarget, 'the checkpoint is at its target')
    assert(this.term(checkpoint.index) === checkpoint.term, 'log and checkpoint have the same term')
    await this.#writer.writeCheckpoint('background', checkpoint, generation, () => {
      this.#assertTarget(checkpointTarget)
      return {}
    })
  }

  /** Throws ABORTED if a snapshot was installed since the checkpoint began. */
  #assertTarget(checkpointTarget: Index): void {
    if (this.#writer.superblock.checkpointTarget !== checkpointTarget) throw checkpointSuperseded()
  }

  async dropDatabasePages(database: number): Promise<void> {
    await this.#reclaimer.delete(this.#pagesOf(database))
  }

  databasesWithPages(): Promise<readonly number[]> {
    return listDatabases(this.#shared.level, this.id, this.#writer.superblock.generation)
  }

  readPages(database: number): AsyncIterable<readonly StoredPage[]> {
    return readPageRows(this.#shared.level, this.#pagesOf(database))
  }

  #pagesOf(database: number): KeyRange {
    return pageRange(this.id, this.#writer.superblock.generation, database)
  }

  inspectPages(after: PagePosition | undefined, rowsMax: number): Promise<InspectedPages> {
    const { generation } = this.#writer.superblock
    return inspectPageRows(this.#shared.level, this.id, generation, after, rowsMax)
  }

  pinCheckpoint(): PinnedCheckpoint | undefined {
    const { generation, checkpointTarget, mergingGeneration } = this.#writer.superblock
    if (!this.checkpoint || checkpointTarget > 0 || mergingGeneration > 0) return undefined
    return new CheckpointPin(this.#shared.level, this.id, generation, this.checkpoint)
  }

  indexBeforeBytes(bytesMax: number, index: Index): Index {
    return this.#log.indexBeforeBytes(bytesMax, index)
  }

  async compact(throughIndex: Index): Promise<void> {
    assert(throughIndex <= (this.checkpoint?.index ?? 0), 'a checkpoint contains deleted entries')
    await this.#writer.write(
      'background',
      () => {
        if (throughIndex < this.firstIndex()) return {}
        return { compactedIndex: throughIndex, compactedTerm: this.term(throughIndex) }
      },
      () => {
        if (throughIndex >= this.firstIndex()) this.#log.compact(throughIndex)
      },
    )
    await this.#onLogShortened()
  }

  reclaimSpace(writtenBytesMax: number): void {
    this.#reclaimer.reclaim(writtenBytesMax)
  }

  reclaimReplacedPages(pages: readonly PagePosition[]): void {
    this.#reclaimer.addPages(pages)
  }

  beginInstall(options: { readonly merge?: boolean } = {}): Promise<SnapshotStaging> {
    return this.#installs.begin(options.merge === true)
  }

  resumeInstall(): Promise<SnapshotStaging | undefined> {
    return this.#installs.resume()
  }

  /** Completes an installation that a crash interrupted after its switch. */
  completeInstall(): Promise<void> {
    return this.#installs.completeMerge()
  }

  async #switchTo(
    { generation: staged, mergesInto }: StagingRow,
    checkpoint: Checkpoint,
    hardState?: HardState,
  ): Promise<void> {
    const { superblock: replaced } = this.#writer
    const merges = mergesInto !== undefined
    assert(!merges || mergesInto === replaced.generation, 'changes fit the current pages')
    const replacesLog = hardState !== undefined
    assert(!replacesLog || !this.#appending, 'no append runs while a snapshot is installed')
    assert(checkpoint.index >= (this.checkpoint?.index ?? 0), 'a snapshot is not older')
    const { index, term } = checkpoint
    // Raft dissertation, 5.1: a log that contains the snapshot's last entry keeps the entries after
    // it. Raft does not request such a snapshot, but a node that repairs its pages does.
    const keepsLog = index <= this.lastIndex() && this.term(index) === term
    assert(keepsLog || index > replaced.hardState.commit, 'committed entries are never deleted')
    assert(keepsLog || replacesLog, 'without a hard state, the log contains the checkpoint')
    const generation = merges ? replaced.generation : staged
    const logChange: SuperblockChange = {
      ...(!keepsLog && { logGeneration: staged, lastIndex: index }),
      ...(hardState && {
        hardState: { ...hardState, commit: Math.max(hardState.commit, index) },
        compactedIndex: index,
        compactedTerm: term,
      }),
    }
    if (replacesLog) this.#appending = true
    try {
      await this.#writer.writeCheckpoint(
        'urgent',
        checkpoint,
        generation,
        (batch) => {
          batch.del(stagingKey(this.id))
          return { ...logChange, generation, mergingGeneration: merges ? staged : 0 }
        },
        () => {
          this.#installs.noteInstalled()
          if (!replacesLog) return
          if (keepsLog) this.#log.compact(index)
          else this.#log = this.#emptyLog(index, term)
        },
      )
      await this.completeInstall()
    } finally {
      if (replacesLog) this.#appending = false
    }
    if (!merges) {
      this.#reclaimer.deleteGenerationLater(replaced.generation, ['checkpoint', 'page'])
    }
    if (replacesLog) await this.#onLogShortened()
  }

  #emptyLog(index: Index, term: Term): GroupLog {
    const { journal, logCacheBytes } = this.#shared
    return new GroupLog(journal, new LogIndex(index, term, logCacheBytes))
  }

  /** Writes the commit index if it is not durable yet. */
  flush(): Promise<void> {
    return this.#writer.flush()
  }
}

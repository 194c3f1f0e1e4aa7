// All writes of one group to LevelDB. Each batch also contains the group's superblock, so that both
// change atomically.

import type { HardState, Index } from '@quorumlite/raft'

import type { PageBatch } from './pages/page-batches.ts'
import { superblockKey } from './rows/keys.ts'
import { encodeCheckpoint } from './rows/rows.ts'
import { type Superblock, type SuperblockChange, encodeSuperblock } from './rows/superblock.ts'
import type { Checkpoint } from './storage.ts'
import type { NumberedBatch, WritePriority, WriteSequencer } from './write-sequencer.ts'

/** Fills a batch, and returns what changes in the superblock. A throw rejects this write only. */
type FillBatch = (batch: NumberedBatch) => SuperblockChange

const doNothing = (): void => {}

export class GroupWriter {
  readonly id: number
  readonly #sequencer: WriteSequencer
  #superblock: Superblock
  #checkpoint: Checkpoint | undefined
  /** The commit index on disk. The one in memory may be newer. */
  #durableCommit: Index
  #hardStateSegment: number | undefined
  #writtenPages = 0

  constructor(
    sequencer: WriteSequencer,
    recovered: {
      readonly id: number
      readonly superblock: Superblock
      readonly checkpoint: Checkpoint | undefined
      readonly hardStateSegment: number | undefined
    },
  ) {
    this.id = recovered.id
    this.#sequencer = sequencer
    this.#superblock = recovered.superblock
    this.#checkpoint = recovered.checkpoint
    this.#durableCommit = recovered.superblock.hardState.commit
    this.#hardStateSegment = recovered.hardStateSegment
  }

  get superblock(): Superblock {
    return this.#superblock
  }

  get checkpoint(): Checkpoint | undefined {
    return this.#checkpoint
  }

  /** The journal segment with the latest hard state. Undefined if the superblock on disk contains it. */
  get hardStateSegment(): number | undefined {
    return this.#hardStateSegment
  }

  get writtenPages(): number {
    return this.#writtenPages
  }

  /** Takes over a hard state that the next write makes durable. */
  deferHardState(hardState: HardState): void {
    if (this.#sequencer.failed !== undefined) throw this.#sequencer.failed
    this.#superblock = { ...this.#superblock, hardState }
  }

  /** Takes over what the journal has made durable. */
  applyAppend(
    hardState: HardState,
    appended: {
      readonly lastIndex: Index
      readonly journalRecord: number
      readonly segment: number
    },
  ): void {
    const { lastIndex, journalRecord, segment } = appended
    this.#superblock = { ...this.#superblock, hardState, lastIndex, journalRecord }
    this.#durableCommit = hardState.commit
    this.#hardStateSegment = segment
  }

  /** Resolves when the batch is durable. `applied` is called before the next write begins. */
  write(priority: WritePriority, fill: FillBatch, applied: () => void = doNothing): Promise<void> {
    let change: SuperblockChange = {}
    let written = this.#superblock
    return this.#sequencer.write({
      priority,
      owner: this.id,
      fill: (batch) => {
        change = fill(batch)
        written = { ...this.#superblock, ...change, writeNumber: batch.number }
        batch.put(superblockKey(this.id), encodeSuperblock(this.id, written))
      },
      applied: (writeNumber) => {
        this.#superblock = { ...this.#superblock, ...change, writeNumber }
        // After a concurrent append, the journal has a newer hard state.
        if (written.journalRecord === this.#superblock.journalRecord) {
          this.#durableCommit = written.hardState.commit
          this.#hardStateSegment = undefined
        }
        applied()
      },
    })
  }

  /** Replaces the checkpoint row in the same batch. */
  writeCheckpoint(
    priority: WritePriority,
    { index, term, confState, state }: Checkpoint,
    generation: number,
    fill: FillBatch,
    applied: () => void = doNothing,
  ): Promise<void> {
    const checkpoint = { index, term, confState, state: state.slice() }
    return this.write(
      priority,
      (batch) => {
        const row = encodeCheckpoint(this.id, generation, checkpoint, batch.number)
        batch.put(row.key, row.bytes)
        return { ...fill(batch), checkpointWrite: batch.number, checkpointTarget: 0 }
      },
      () => {
        this.#checkpoint = checkpoint
        applied()
      },
    )
  }

  /** `check` is called when a batch is about to be written. A throw rejects the remaining batches. */
  async writePages(batches: Iterable<PageBatch>, check: () => void): Promise<void> {
    for (const pages of batches) {
      await this.write('background', (batch) => {
        check()
        pages.putInto(batch)
        return {}
      })
      this.#writtenPages += pages.pageCount
    }
  }

  /** Writes the commit index if it is not durable yet. */
  async flush(): Promise<void> {
    if (this.#superblock.hardState.commit === this.#durableCommit) return
    await this.write('urgent', () => ({}))
  }

  /** Moves the hard state from older segments of the journal to the superblock, so that they can be released. */
  async releaseSegmentsBefore(segment: number): Promise<void> {
    if ((this.#hardStateSegment ?? Infinity) < segment) await this.write('background', () => ({}))
  }
}

// All writes of the replica to LevelDB. Each batch also contains the superblock, so that both
// change atomically.

import type { BlockStore } from '@quorumlite/pages'
import type { HardState, Index } from '@quorumlite/raft'

import { checkpointKey, REPLICA_ID, superblockKey } from './rows/keys.ts'
import { type CheckpointRow, encodeCheckpoint } from './rows/row-codec.ts'
import { type Superblock, type SuperblockChange, encodeSuperblock } from './rows/superblock.ts'
import type { NumberedBatch, WritePriority, WriteSequencer } from './write-sequencer.ts'

/**
 * Fills a batch, and returns the changes to the superblock. If it throws, only this write is
 * rejected.
 */
type FillBatch = (batch: NumberedBatch) => SuperblockChange

const doNothing = (): void => {}

export class SuperblockWriter {
  readonly #sequencer: WriteSequencer
  readonly #blocks: BlockStore
  #superblock: Superblock
  #checkpoint: CheckpointRow | undefined
  #retained: Disposable | undefined
  /** The commit index on disk. The one in memory may be newer. */
  #durableCommit: Index

  constructor(
    shared: {
      readonly sequencer: WriteSequencer
      readonly blocks: BlockStore
    },
    recovered: {
      readonly superblock: Superblock
      readonly checkpoint: CheckpointRow | undefined
    },
  ) {
    this.#sequencer = shared.sequencer
    this.#blocks = shared.blocks
    this.#superblock = recovered.superblock
    if (recovered.checkpoint) this.#adoptCheckpoint(recovered.checkpoint)
    this.#durableCommit = recovered.superblock.hardState.commit
  }

  get superblock(): Superblock {
    return this.#superblock
  }

  get checkpoint(): CheckpointRow | undefined {
    return this.#checkpoint
  }

  /**
   * Makes `row`, which is durable, the current checkpoint. Only now may the blocks of the previous
   * checkpoint be deleted.
   */
  #adoptCheckpoint(row: CheckpointRow): void {
    using _replaced = this.#retained
    this.#retained = this.#blocks.retain(row.roots.values())
    this.#checkpoint = row
  }

  /** Updates the hard state in memory only. The next write makes it durable. */
  deferHardState(hardState: HardState): void {
    if (this.#sequencer.failed !== undefined) throw this.#sequencer.failed
    this.#superblock = { ...this.#superblock, hardState }
  }

  /** Updates the superblock in memory after the journal has made an append durable. */
  applyAppend(
    hardState: HardState,
    appended: {
      readonly lastIndex: Index
      readonly journalRecord: number
    },
  ): void {
    const { lastIndex, journalRecord } = appended
    this.#superblock = { ...this.#superblock, hardState, lastIndex, journalRecord }
    this.#durableCommit = hardState.commit
  }

  /**
   * Writes one batch, and resolves when it is durable. `applied` is called before the next write
   * begins.
   */
  write(priority: WritePriority, fill: FillBatch, applied: () => void = doNothing): Promise<void> {
    let change: SuperblockChange = {}
    let written = this.#superblock
    return this.#sequencer.write({
      priority,
      owner: REPLICA_ID,
      fill: (batch) => {
        change = fill(batch)
        written = { ...this.#superblock, ...change, writeNumber: batch.number }
        batch.put(superblockKey(), encodeSuperblock(written))
      },
      applied: (writeNumber) => {
        this.#superblock = { ...this.#superblock, ...change, writeNumber }
        // If an append has ended during this write, the journal has a newer hard state than the
        // written superblock.
        if (written.journalRecord === this.#superblock.journalRecord) {
          this.#durableCommit = written.hardState.commit
        }
        applied()
      },
    })
  }

  /**
   * Like `write`, but also replaces the checkpoint row in the same batch. The blocks that `roots`
   * reach must already be durable.
   */
  writeCheckpoint(
    priority: WritePriority,
    {
      checkpoint: { index, term, confState, state },
      roots,
    }: Pick<CheckpointRow, 'checkpoint' | 'roots'>,
    fill: FillBatch,
    applied: () => void = doNothing,
  ): Promise<void> {
    const checkpoint = { index, term, confState, state: new Uint8Array(state) }
    const row = { checkpoint, roots, nextBlock: this.#blocks.nextBlock }
    return this.write(
      priority,
      (batch) => {
        batch.put(checkpointKey(), encodeCheckpoint(row, batch.number))
        return { ...fill(batch), checkpointWrite: batch.number }
      },
      () => {
        this.#adoptCheckpoint(row)
        applied()
      },
    )
  }

  /** Writes the commit index if it is not durable yet. */
  async flush(): Promise<void> {
    if (this.#superblock.hardState.commit === this.#durableCommit) return
    await this.write('urgent', () => ({}))
  }
}

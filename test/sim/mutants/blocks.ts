// Planted bugs in blocks, their garbage collection, and the forks in snapshots.

import { type Mutant, mutantsOf } from './mutant.ts'

const STORE = 'pages/src/block-store.ts'
const COLLECTOR = 'pages/src/garbage-collector.ts'
const ROOT_WRITER = 'pages/src/root-writer.ts'
const GROUP_WRITER = 'storage/src/group-writer.ts'
const DIFF = 'node/src/replica/snapshot/page-diff.ts'
const NEXT_BLOCK = 'Math.max(options.nextBlock, highest ? blockOf(highest) + 1 : 1)'

export const BLOCK_MUTANTS: readonly Mutant[] = mutantsOf('full', {
  'blocks are not synced': [
    STORE,
    'const SYNCED = { sync: true }',
    'const SYNCED = { sync: false }',
  ],
  'a failed sync of blocks is treated as success': [
    STORE,
    'await batch.write(SYNCED)',
    'await batch.write(SYNCED).catch(() => undefined)',
  ],
  'roots are stored before their blocks': [
    ROOT_WRITER,
    '    await this.#flush()\n    return new Map',
    '    this.#flush().catch(() => undefined)\n    return new Map',
  ],
  'a start ignores the highest block': [
    STORE,
    NEXT_BLOCK,
    'Math.max(options.nextBlock, highest ? 1 : 0)',
  ],
  'the blocks of the checkpoint are collected': [
    GROUP_WRITER,
    'retain(row.roots.values())',
    'retain([])',
  ],
  'the blocks of a transfer are collected': [
    'storage/src/checkpoint-pages.ts',
    '...blocks.retain(roots.values()),',
    '...blocks.retain([]),',
  ],
  'the blocks of a staged snapshot are collected': [
    'storage/src/snapshots/snapshot-installs.ts',
    'retain(row.roots.values())',
    'retain([])',
  ],
  'the blocks that an unfinished root began with are collected': [
    ROOT_WRITER,
    'blocks.retain(roots.values(), {',
    'blocks.retain([], {',
  ],
  'the new blocks of an unfinished root are collected': [
    ROOT_WRITER,
    'andLater: true',
    'andLater: false',
  ],
  'a pass collects blocks that were appended after it took the roots': [
    COLLECTOR,
    'yield* this.#sweep(live, marks)',
    'yield* this.#sweep(this.#blocks.live, marks)',
  ],
  'the blocks of a replaced root are released before its successor is synced': [
    [
      GROUP_WRITER,
      '    const checkpoint = { index,',
      '    this.#retained?.[Symbol.dispose]()\n    this.#retained = this.#blocks.retain(roots.values())\n    const checkpoint = { index,',
    ],
    [
      'storage/src/group-storage.ts',
      'const roots = await writer.persist()\n',
      'const roots = await writer.persist()\n        writer[Symbol.dispose]()\n',
    ],
  ],
  'a pass collects the blocks below a damaged map': [
    COLLECTOR,
    'if (error instanceof DamagedBlockError) return false',
    'if (error instanceof DamagedBlockError) continue',
  ],
  'the blocks of a fork count as covered before its creation': [
    DIFF,
    'Math.max(changedIndex, this.#database.createdIndex)',
    'changedIndex',
  ],
  'a range is sent as shared although its blocks differ': [
    DIFF,
    'each.tree?.block === tree.block',
    'each.tree?.depth === tree.depth',
  ],
})

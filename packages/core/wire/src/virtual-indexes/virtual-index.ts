// The shadow tables of full-text and R-tree tables keep words and coordinates of deleted rows. Exports
// and dumps get new rows for them, which are computed from the stored ones. That needs no tokenizer and
// no content, so it works for every kind of table. wasm/src/sql/deleted-values-internals.h lists the
// same tables.

import { foldName, unquoteName } from '../browser/quoting.ts'
import { tokenize } from '../browser/tokenizer.ts'
import { DamagedFile } from './bytes.ts'
import { rewriteFts3 } from './fts3-rewriter.ts'
import { rewriteFts5 } from './fts5-rewriter.ts'
import { allRows, type SeekRow, type ShadowRows } from './shadow-rows.ts'

export interface VirtualIndex {
  /** The shadow tables that are rewritten are named `TABLE_SUFFIX`. */
  readonly suffixes: readonly string[]
  /** Produces their rows without the remains of deleted rows. It can throw DamagedFile. */
  rewrite(seek: SeekRow): ShadowRows
}

const NODE_HEADER_BYTES = 4

/** Returns the index of a virtual table with this stored definition, if it has one. */
export function virtualIndexOf(sql: string): VirtualIndex | undefined {
  const { module, args } = parseModule(sql)
  const option = (isName: (name: string) => boolean): string | undefined => {
    const found = args.findLast(([name, operator]) => operator === '=' && isName(foldName(name!)))
    return found && foldName(unquoteName(found[2] ?? ''))
  }
  switch (module) {
    case 'fts5': {
      // FTS5 accepts any prefix of an option's name, and of this value.
      const detail = option((name) => 'detail'.startsWith(name))
      const hasPositions = !detail || !'none'.startsWith(detail)
      return { suffixes: ['data', 'idx'], rewrite: (seek) => rewriteFts5(seek, hasPositions) }
    }
    case 'fts3':
    case 'fts4': {
      const isDescending = module === 'fts4' && option((name) => name === 'order') === 'desc'
      const suffixes = ['segments', 'segdir']
      return { suffixes, rewrite: (seek) => rewriteFts3(seek, isDescending) }
    }
    case 'rtree':
    case 'rtree_i32':
    case 'geopoly': {
      const coordinates = module === 'geopoly' ? 4 : args.filter(([it]) => it !== '+').length - 1
      return { suffixes: ['node'], rewrite: (seek) => rewriteRtree(seek, 8 + 4 * coordinates) }
    }
    default:
      return undefined
  }
}

/** Returns the tokens of each argument in `CREATE VIRTUAL TABLE name USING module (arguments)`. */
function parseModule(sql: string): { module: string; args: string[][] } {
  const texts = [...tokenize(sql)].filter(({ kind }) => kind !== 'blank').map(({ text }) => text)
  const at = texts.findIndex((text) => foldName(text) === 'using') + 1
  const args: string[][] = [[]]
  let depth = 1
  for (const text of texts.slice(at + 2)) {
    depth += Number(text === '(') - Number(text === ')')
    if (depth === 0) break
    if (text === ',' && depth === 1) args.push([])
    else args.at(-1)!.push(text)
  }
  const module = at === 0 ? '' : foldName(unquoteName(texts[at] ?? ''))
  return { module, args: args.filter(({ length }) => length > 0) }
}

/** A node has a fixed size, and keeps old cells after those that its header counts. */
function* rewriteRtree(seek: SeekRow, cellBytes: number): ShadowRows {
  for (const [id, , node] of allRows(seek, 'node')) {
    if (!Buffer.isBuffer(node) || node.length < NODE_HEADER_BYTES) throw new DamagedFile()
    const used = node.subarray(0, NODE_HEADER_BYTES + node.readUInt16BE(2) * cellBytes)
    yield { suffix: 'node', values: [id!, Buffer.concat([used], node.length)] }
    yield
  }
}

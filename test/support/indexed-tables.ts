// Random writes to every kind of full-text and R-tree table. Only deleted rows contain `DELETED`.

import { createSeededRandom, randomInteger } from '@quorumlite/runtime'

export const DELETED = 'qqq'
/** A coordinate of deleted boxes, whose bytes in an R-tree are `DELETED` and one more `q`. */
const DELETED_COORDINATE = 0x71717171

interface Kind {
  readonly using: string
  /** How rows are deleted, if not by an ordinary DELETE. */
  readonly storage?: 'external' | 'contentless'
  readonly settings?: Record<string, number>
}

export const KINDS: Record<string, Kind> = {
  five: { using: 'fts5 (a, b)' },
  small_leaves: { using: "fts5 (a, b, prefix='1 3')", settings: { pgsz: 40, automerge: 2 } },
  large_leaves: { using: 'fts5 (a, b, tokenize=porter)', settings: { pgsz: 60_000 } },
  no_detail: { using: 'FTS5 (a, b, DET = "no")', settings: { pgsz: 64 } },
  column_detail: { using: 'fts5 (a, b, detail=column, columnsize=0)' },
  trigrams: { using: "fts5 (a, b, tokenize='trigram')" },
  secure: { using: 'fts5 (a, b)', settings: { 'secure-delete': 1, pgsz: 80 } },
  external5: { using: 'fts5 (a, b, content=external5_rows)', storage: 'external' },
  contentless: { using: "fts5 (a, b, content='')", storage: 'contentless' },
  tombstones: {
    using: "fts5 (a, b, content='', contentless_delete=1)",
    settings: { deletemerge: 0, pgsz: 200 },
  },
  three: { using: 'fts3 (a, b)' },
  four: { using: "fts4 (a, b, prefix='2', languageid=language)" },
  descending: { using: 'fts4 (a, b, order=DESC)' },
  external4: { using: 'fts4 (a, b, content=external4_rows)', storage: 'external' },
  boxes: { using: 'rtree_i32 (id, a, b, +note)' },
}

/** Returns the SQL that creates the table, and then one script for each of `count` transactions. */
export function indexedWrites(name: string, seed: number, count: number): string[] {
  const { using, storage, settings = {} } = KINDS[name]!
  const random = createSeededRandom(seed).fork(name)
  const below = (end: number) => randomInteger(random, 0, end - 1)
  const [isFive, isBox] = [/^fts5/i.test(using), name === 'boxes']
  const text = (isDoomed: boolean): string => {
    const length = [0, 3, 3, 12, 12, 40][below(6)]! + (below(150) === 0 ? 6000 : 0)
    const word = () => (length > 40 ? 'all' : `w${below(1 + below(3000))}`)
    const long = below(100) === 0 ? ` ${'l'.repeat(5000)}${below(9)}` : ''
    const words = `all ${Array.from({ length }, word).join(' ')}${long}`
    return `'${words}${isDoomed ? ` ${word()}${DELETED} ${DELETED}${below(99)}` : ''}'`
  }
  const rows = new Map<bigint, { values: string; isDoomed: boolean }>()
  const key = isBox ? 'id' : 'rowid'
  const insert = (id: bigint): string => {
    const isDoomed = below(3) === 0
    const values = isBox
      ? `${id}, ${below(999)}, ${isDoomed ? DELETED_COORDINATE : 1000 + below(999)}`
      : `${id}, ${text(isDoomed)}, ${text(false)}`
    rows.set(id, { values, isDoomed })
    const [column, language] = name === 'four' ? [', language', `, ${below(2)}`] : ['', '']
    const own = `insert into ${name} (${key}, a, b${column}) values (${values}${language});`
    return storage === 'external' ? `insert into ${name}_rows values (${values}); ${own}` : own
  }
  const remove = (id: bigint): string => {
    const { values } = rows.get(id)!
    rows.delete(id)
    if (storage === 'contentless')
      return `insert into ${name} (${name}, rowid, a, b) values ('delete', ${values});`
    const own = `delete from ${name} where ${key} = ${id};`
    return storage === 'external' ? `${own} delete from ${name}_rows where id = ${id};` : own
  }
  const write = (): string => {
    const id = BigInt(below(400)) + [0n, 0n, 0n, -200n, 2n ** 62n, -(2n ** 62n)][below(6)]!
    return rows.has(id) ? remove(id) + (below(2) === 0 ? insert(id) : '') : insert(id)
  }
  const command = (...values: (string | number)[]): string =>
    `insert into ${name} (${name}${values.length > 1 ? ', rank' : ''}) values (${values.join()});`
  const partialMerge = isBox ? '' : isFive ? command("'merge'", -2) : command("'merge=2,2'")
  return [
    `create table ${name}_rows (id integer primary key, a, b); create virtual table ${name} using ${using};
     ${Object.entries(settings)
       .map(([setting, value]) => command(`'${setting}'`, value))
       .join('')}`,
    ...Array.from({ length: count }, () => {
      const writes = Array.from({ length: 1 + below(60) }, write).join('')
      return below(6) === 0 ? writes + partialMerge : writes
    }),
    [...rows].flatMap(([id, { isDoomed }]) => (isDoomed ? remove(id) : [])).join('') || 'select 1',
  ]
}

/** Queries whose results a copy of the table has to reproduce. */
export function indexedQueries(name: string): string[] {
  if (name === 'boxes') return ["select id || '', a, b from boxes where a < 500 order by id"]
  const isFive = /^fts5/i.test(KINDS[name]!.using)
  const terms = ['all', 'w1*', 'w100 OR w200 OR w10', 'all w17', 'lll*', DELETED]
  // Among required terms, FTS4 only estimates the totals of one whose entries take many pages.
  const detail = (term: string): string =>
    isFive ? `bm25(${name})` : `hex(matchinfo(${name}, '${term === 'all w17' ? 'pcy' : 'pcx'}'))`
  return terms.flatMap((term) =>
    ['asc', 'desc'].map(
      (order) =>
        `select rowid || '', ${detail(term)} from ${name} where ${name} match '${term}' order by rowid ${order}`,
    ),
  )
}

/** Fails if the index is corrupt, or differs from the content. */
export function integrityCheck(name: string): string {
  if (name === 'boxes') return "select iif(rtreecheck('boxes') = 'ok', 1, json('corrupt'))"
  return /^fts5/i.test(KINDS[name]!.using)
    ? `insert into ${name} (${name}, rank) values ('integrity-check', 1)`
    : `insert into ${name} (${name}) values ('integrity-check')`
}

// Reads from the text of a statement what it may do to which tables. Schemas are ignored, so a
// temporary table stands for the stored table of the same name.

import { foldName, unquoteName } from '../browser/quoting.ts'
import { firstWord, type SqlToken, tokenize } from '../browser/tokenizer.ts'

/** All names are in lower case. */
export type TableWrite = RowWrite | SchemaWrite

export interface RowWrite {
  readonly kind: 'insert' | 'update' | 'delete'
  readonly table: string
  /** The columns that an UPDATE sets. */
  readonly columns: readonly string[]
  /** Whether a conflict deletes the existing row. */
  readonly replaces: boolean
}

type SchemaWrite = { readonly table: string } & (
  | { readonly kind: 'create'; readonly replaces: boolean; readonly isVirtual: boolean }
  | { readonly kind: 'drop' | 'renameColumn' }
  | { readonly kind: 'rename'; readonly to: string }
  | { readonly kind: 'addColumn'; readonly column: string }
  | { readonly kind: 'createTrigger'; readonly event: string; readonly body: readonly RowWrite[] }
  /** For `dropIndex`, `table` is the name of the index. */
  | { readonly kind: 'dropIndex' }
  | { readonly kind: 'createUniqueIndex'; readonly index: string; readonly names: string[] }
)

const ROW_VERBS: ReadonlySet<string> = new Set(['insert', 'replace', 'update', 'delete', 'with'])
const SCHEMA_VERBS: ReadonlySet<string> = new Set(['create', 'drop', 'alter'])

/** Parses one statement. The result is meaningless if SQLite cannot compile it. */
export function parseTableWrites(sql: string): TableWrite[] {
  const verb = firstWord(sql)
  if (ROW_VERBS.has(verb)) return readRowWrites(new Words(sql))
  const write = SCHEMA_VERBS.has(verb) ? readSchemaWrite(new Words(sql)) : undefined
  return write ? [write] : []
}

/** Whether `sql` drops a table, and `next` gives its name to another one, as a rebuild ends. */
export function replacesTable(sql: string, next: string): boolean {
  if (firstWord(sql) !== 'drop' || firstWord(next) !== 'alter') return false
  const [[drop], [rename]] = [parseTableWrites(sql), parseTableWrites(next)]
  return drop?.kind === 'drop' && rename?.kind === 'rename' && rename.to === drop.table
}

/** Finds the writes in the rest of a statement, which may be the body of a trigger. */
function readRowWrites(words: Words): RowWrite[] {
  const writes: RowWrite[] = []
  const add = (kind: RowWrite['kind'], table: string, replaces = false): void => {
    writes.push({ kind, table, replaces, columns: kind === 'update' ? words.assignments() : [] })
  }
  while (!words.isAtEnd) {
    if (words.take('replace', 'into')) add('insert', words.name(), true)
    else if (words.take('into')) add('insert', words.name())
    else if (words.take('delete', 'from')) add('delete', words.name())
    else if (words.take('do', 'update')) add('update', writes.at(-1)?.table ?? '')
    else if (words.take('update', 'or', 'replace')) add('update', words.name(), true)
    else if (words.take('update')) {
      if (words.take('or')) words.skip()
      add('update', words.name())
    } else words.skip()
  }
  return writes
}

function readSchemaWrite(words: Words): SchemaWrite | undefined {
  if (words.take('drop', 'table')) return { kind: 'drop', table: words.name() }
  if (words.take('drop', 'index')) return { kind: 'dropIndex', table: words.name() }
  if (words.take('alter', 'table')) {
    const table = words.name()
    if (words.take('rename', 'to')) return { kind: 'rename', table, to: words.name() }
    if (words.take('rename')) return { kind: 'renameColumn', table }
    if (!words.take('add', 'column') && !words.take('add')) return undefined
    return { kind: 'addColumn', table, column: words.name() }
  }
  if (!words.take('create')) return undefined
  const isTemporary = words.take('temp') || words.take('temporary')
  const isVirtual = words.take('virtual')
  if (!isTemporary && words.take('table')) {
    const table = words.name()
    return { kind: 'create', table, isVirtual, replaces: words.skipPast('conflict', 'replace') }
  }
  if (words.take('unique', 'index')) {
    const index = words.name()
    words.take('on')
    return { kind: 'createUniqueIndex', index, table: words.name(), names: words.remainingNames() }
  }
  if (!words.take('trigger')) return undefined
  let event: string | undefined
  while (!words.isAtEnd && !(event = ['insert', 'update', 'delete'].find((it) => words.take(it))))
    words.skip()
  words.skipPast('on')
  const table = words.name()
  return { kind: 'createTrigger', table, event: event ?? '', body: readRowWrites(words) }
}

/** A position in the tokens of a statement. */
class Words {
  readonly #tokens: readonly SqlToken[]
  #at = 0

  constructor(sql: string) {
    this.#tokens = tokenize(sql)
      .filter(({ kind }) => kind !== 'blank')
      .toArray()
    while (this.#text(this.#at) === ';') this.#at++
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#tokens.length
  }

  skip(): void {
    this.#at++
  }

  /** Moves past these keywords if they come next. */
  take(...keywords: readonly string[]): boolean {
    for (const [i, keyword] of keywords.entries()) {
      const text = this.#text(this.#at + i)
      if (text.length !== keyword.length || text.toLowerCase() !== keyword) return false
    }
    this.#at += keywords.length
    return true
  }

  skipPast(...keywords: readonly string[]): boolean {
    for (; !this.isAtEnd; this.skip()) if (this.take(...keywords)) return true
    return false
  }

  /** Moves past a name with its schema, and IF EXISTS or IF NOT EXISTS before it. */
  name(): string {
    if (!this.take('if', 'exists')) this.take('if', 'not', 'exists')
    if (this.#text(this.#at + 1) === '.') this.#at += 2
    return this.#name(this.#at++)
  }

  remainingNames(): string[] {
    return this.#tokens.slice(this.#at).map((_, i) => this.#name(this.#at + i))
  }

  /** Returns the columns that the next SET clause assigns, and perhaps more. Does not move. */
  assignments(): string[] {
    const columns: string[] = []
    let depth = 0
    for (let at = this.#at; at < this.#tokens.length && this.#text(at) !== ';'; at++) {
      const text = this.#text(at)
      depth += text === '(' ? 1 : text === ')' ? -1 : 0
      if (depth > 0 || (text !== ',' && text.toLowerCase() !== 'set')) continue
      if (this.#text(at + 1) !== '(') columns.push(this.#name(at + 1))
      else
        for (let i = at + 1; /^[(,]$/.test(this.#text(i)); i += 2) columns.push(this.#name(i + 1))
    }
    return columns
  }

  #text(at: number): string {
    return this.#tokens[at]?.text ?? ''
  }

  #name(at: number): string {
    return foldName(unquoteName(this.#text(at)))
  }
}

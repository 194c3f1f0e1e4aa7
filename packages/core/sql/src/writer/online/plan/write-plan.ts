// Decides, for each table that a long write uses, whether the changes of other writes can be replayed
// or have to wait. It reads the write's statements one by one, before they run.

import { type Connection, SCHEMA_ROOT, type Statement, VIRTUAL_ROOT } from '@quorumlite/sqlite'
import {
  firstWord,
  type Statement as StatementText,
  unquoteName,
  withoutRestriction,
} from '@quorumlite/wire'
import { parseCopy } from '../../../execution/lineage/copy-statement.ts'
import { textsOf } from '../../../execution/table-guard/schema-queries.ts'
import { readShape, ROWID_NAMES } from './stored-rows.ts'
import { findIndexTriggers, readTriggers, type Trigger } from './index-triggers.ts'
import { ownerOf, type PlannedTable, PlannedTables } from './planned-tables.ts'
import { Rehearsal, type WriteOptions } from './rehearsal.ts'
import { type Action, type RowStep, toRowStep } from './row-steps.ts'
import { hasName, hasWord, type Words, wordsOf } from './statement-forms.ts'
import { type Program, readProgram } from './statement-program.ts'

/** A text that a replay has to run. */
export interface PlannedText {
  readonly text: StatementText
  /** The place of the text in its batch. */
  readonly index: number
  /** By the position of a statement in the text, a table of the group in which it is replayed. */
  readonly steps: ReadonlyMap<number, PlannedTable>
}

const SCHEMA_VERBS = ['create', 'alter', 'drop']
/** These statements change no rows and return none. */
const ROWLESS_VERBS = ['analyze', 'reindex', 'explain']
/**
 * The results of these pragmas and their functions do not depend on rows. `foreign_key_check` does,
 * but catching up checks the foreign keys again.
 */
const SCHEMA_PRAGMAS =
  `application_id collation_list compile_options database_list defer_foreign_keys
  encoding foreign_key_check foreign_key_list foreign_keys function_list index_info index_list index_xinfo
  journal_mode legacy_alter_table optimize page_size recursive_triggers schema_version table_info
  table_list table_xinfo user_version writable_schema`.split(/\s+/)
const ROWLESS_TABLES = [
  'json_each',
  'json_tree',
  'jsonb_each',
  'jsonb_tree',
  ...SCHEMA_PRAGMAS.map((it) => `pragma_${it}`),
]
const COUNTING_FUNCTIONS = new Set(['changes', 'last_insert_rowid'])
/** Each replay runs all steps, so further statements lock their tables. */
const STEPS_MAX = 256
/** Planning compiles each statement twice. A write with more SQL than this is exclusive. */
const PLANNED_CHARS_MAX = 2 * 1024 * 1024
const DEFINITION = `SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE`

export function isSchemaChange({ sql }: Pick<Statement, 'sql'>): boolean {
  return SCHEMA_VERBS.includes(firstWord(sql))
}

export class WritePlan {
  readonly options: WriteOptions
  readonly tables: PlannedTables
  readonly texts: PlannedText[] = []
  readonly actions: Action[] = []
  /** The shadow tables whose changes are not copied, because triggers repeat them. */
  readonly shadows: Set<PlannedTable> = new Set()
  /** Set if the write may use anything, so that all other writes have to wait from now on. */
  isExclusive = false
  /** Set if the plan no longer describes the write, which then cannot catch up. */
  isLost = false
  /** Grows with everything that the plan cannot undo. */
  version = 0
  readonly #copy: Connection
  readonly #rehearsal: Rehearsal
  /** The statements that have locked their tables since the last change of the schema or a setting. */
  readonly #locking = new Set<string>()
  readonly #savepoints: { readonly name: string; readonly version: number }[] = []
  #steps = new Map<number, PlannedTable>()
  #stepCount = 0
  #mayReplay = true
  #chars = 0
  #lastSql = ''

  /** @param copy has the schema of `database`, and is in a transaction that is never committed */
  constructor(database: Connection, copy: Connection, options: WriteOptions) {
    this.options = options
    this.tables = new PlannedTables(database, copy)
    this.#copy = copy
    this.#rehearsal = new Rehearsal(copy, options, {
      onStatement: (statement, position, run) => this.#onStatement(statement, position, run),
      onSavepoint: (verb, name) => this.#onSavepoint(verb, name),
    })
  }

  /** The root pages of the stored tables that other writes must not change. */
  get lockedRoots(): number[] {
    const { sources, systemRoots } = this.tables
    const locked = sources.filter(({ planned }) => planned.group.isLocked).map(({ root }) => root)
    const virtual = this.shadows.size > 0 ? [VIRTUAL_ROOT] : []
    return [SCHEMA_ROOT, ...systemRoots, ...virtual, ...locked]
  }

  /** Whether planning this text would change nothing. */
  knows({ sql }: StatementText): boolean {
    return this.isExclusive || this.isLost || this.#locking.has(sql)
  }

  /**
   * Plans the next text. Throws errors that `toStatementFailure` converts.
   * @param mayReplay if false, its statements lock their tables
   */
  add(text: StatementText, index: number, mayReplay: boolean): void {
    if ((this.#chars += text.sql.length) > PLANNED_CHARS_MAX) return void (this.isExclusive = true)
    const { version } = this
    const steps = (this.#steps = new Map<number, PlannedTable>())
    this.#lastSql = ''
    this.#mayReplay = mayReplay && !text.parameters.many
    this.#rehearsal.run(text)
    const isSingle = this.#lastSql.trim() === text.sql.trim()
    if (isSingle && this.version === version) return void this.#locking.add(text.sql)
    this.#locking.clear()
    this.texts.push({ text, index, steps })
  }

  /** VACUUM renumbers the rows of a table that has neither an INTEGER PRIMARY KEY nor an index. */
  addVacuum(): void {
    const indexes = `SELECT 1 FROM temp.pragma_index_list(?, 'main')`
    for (const { name, planned } of this.tables.sources) {
      if (name.startsWith('sqlite_')) continue
      if (readShape(this.#copy, name).hasHiddenRowid && !textsOf(this.#copy, indexes, name).length)
        this.#lock([planned])
    }
  }

  /** Locks the tables whose index would not follow the replayed rows in the present schema. */
  checkIndexes(): void {
    if (this.shadows.size === 0 && !this.tables.all.some((it) => it.isRenumbered)) return
    const isRenumbered = ({ table, sql }: Trigger): boolean =>
      this.tables.named(table)?.isRenumbered === true && hasName(wordsOf(sql), ROWID_NAMES)
    const triggers = findIndexTriggers(
      this.#copy,
      this.indexesOf(({ name }) => name),
    )
    if (!triggers || triggers.some(isRenumbered)) this.#lock(this.shadows)
    // An index that is copied refers to the rowids that the rows have in the database.
    for (const index of this.tables.virtualTables) {
      const content = this.tables.named(this.#contentOf(index) ?? '')
      const followed = readTriggers(this.#copy).filter(({ sql }) => hasName(wordsOf(sql), [index]))
      if (content?.isRenumbered) this.#lock([content])
      this.#lock(followed.filter(isRenumbered).map(({ table }) => this.tables.named(table)!))
    }
  }

  /** The virtual tables that triggers have to maintain in a replay, by the names of their shadows. */
  indexesOf(nameOf: (shadow: PlannedTable) => string | undefined): string[] {
    const replayed = [...this.shadows].filter(({ group }) => !group.isLocked)
    return [...new Set(replayed.flatMap((it) => nameOf(it) ?? []).map(ownerOf))]
  }

  #onStatement(statement: Statement, position: number, run: () => void): void {
    const sql = withoutRestriction(statement.sql)
    const verb = firstWord(sql)
    this.#lastSql = statement.sql
    if (this.isExclusive || ROWLESS_VERBS.includes(verb)) return
    if (isSchemaChange(statement)) return this.#onSchemaChange(sql, run)
    if (verb === 'vacuum') return void (this.isExclusive = true)
    if (verb === 'pragma') {
      const [, first = '', dot, second = ''] = wordsOf(sql).map(unquoteName)
      return void (this.isExclusive = !SCHEMA_PRAGMAS.includes(dot === '.' ? second : first))
    }
    const program = this.#programOf(sql)
    const mayReplay = this.#mayReplay && this.#stepCount < STEPS_MAX && !program.usesCounters
    const counts = !program.functions.isDisjointFrom(COUNTING_FUNCTIONS)
    const step = mayReplay && !counts && toRowStep(this.#copy, this.tables, sql, program)
    if (step) return this.#addStep(step, position)
    this.#lockUsed(program)
    if (counts) this.#lock(this.tables.all.filter(({ group }) => group.steps > 0))
  }

  #onSchemaChange(sql: string, run: () => void): void {
    const words = wordsOf(sql)
    // A temporary trigger would fire while rows are replayed.
    const isTemporary = hasName(words.slice(1, 6), ['temp', 'temporary'])
    if (isTemporary && hasWord(words.slice(1, 3), ['trigger']))
      return void (this.isExclusive = true)
    const copy = parseCopy(sql)
    if (copy) this.#lockUsed(this.#programOf(copy.inContext(copy.query)))
    const altered = words[0] === 'alter' ? this.#alteredBy(words) : undefined
    run()
    this.version++
    this.tables.follow()
    if (copy) this.#lock([this.tables.named(copy.table) ?? []].flat())
    if (!altered) return
    altered.isChanged = altered.isRewritten = altered.group.isMapped = true
    if (readShape(this.#copy, altered.name!).keyLength === 0) this.#lock([altered])
  }

  /** The table of an ALTER TABLE, unless that only renames it. */
  #alteredBy(words: Words): PlannedTable | undefined {
    const at = words[3] === '.' ? 4 : 2
    const isRename = words[at + 1] === 'rename' && words[at + 2] === 'to'
    return isRename ? undefined : this.tables.named(unquoteName(words[at]!))
  }

  #addStep(step: RowStep, position: number): void {
    const { kind, source, target, actions, shadows } = step
    const children = actions.map(({ child }) => child)
    const group = this.tables.join([source, target, ...children, ...shadows])
    group.isMapped = true
    group.isRandom ||= step.isRandom
    group.steps++
    for (const table of [target, ...children]) {
      table.isChanged = true
      table.isEmpty = false
      table.isAsCopied = kind === 'copy'
      table.isRewritten ||= kind !== 'delete'
    }
    if (kind === 'copy')
      Object.assign(target, { source: source.source, isRenumbered: step.renumbers })
    for (const shadow of shadows) this.shadows.add(shadow)
    this.actions.push(...actions)
    this.#steps.set(position, target)
    this.#stepCount++
    this.version++
  }

  #programOf(sql: string): Program {
    const { virtualTables, countersRoot } = this.tables
    const mentioned = ROWLESS_TABLES.filter((it) => sql.toLowerCase().includes(it))
    // A view or trigger may use a function that the text does not mention.
    const candidates = [...new Set([...mentioned, ...virtualTables, ...ROWLESS_TABLES])]
    return readProgram(this.#copy, sql, candidates, countersRoot)
  }

  #lockUsed({ roots, writtenRoots, virtualTables, usesCounters }: Program): void {
    const { tables } = this
    this.isExclusive ||= usesCounters
    this.#lock(tables.at(roots))
    for (const table of tables.at(writtenRoots))
      Object.assign(table, { isChanged: true, isEmpty: false })
    for (const name of virtualTables) {
      if (name && ROWLESS_TABLES.includes(name) && !tables.virtualTables.includes(name)) continue
      const shadows = name === undefined ? [] : tables.shadowsOf(name)
      const content = shadows.length > 0 ? this.#contentOf(name!) : undefined
      const table = content ? tables.named(content) : undefined
      this.isExclusive ||= shadows.length === 0 || (!!content && !table)
      this.#lock(table ? [...shadows, table] : shadows)
    }
  }

  /** The table or view from which a full-text index reads its text. */
  #contentOf(index: string): string | undefined {
    const words = wordsOf(textsOf(this.#copy, DEFINITION, index)[0] ?? '')
    const at = words.findIndex((word, i) => word === 'content' && words[i + 1] === '=')
    return at < 0 ? undefined : unquoteName(words[at + 2]!)
  }

  #lock(tables: Iterable<PlannedTable>): void {
    for (const { group } of tables) group.isLocked = true
  }

  #onSavepoint(verb: string, name: string): void {
    const savepoints = this.#savepoints
    if (verb === 'savepoint') return void savepoints.push({ name, version: this.version })
    const at = savepoints.findLastIndex((it) => it.name === name)
    if (verb === 'rollback' && savepoints[at]?.version !== this.version) this.isLost = true
    savepoints.length = verb === 'rollback' ? at + 1 : Math.max(at, 0)
  }
}

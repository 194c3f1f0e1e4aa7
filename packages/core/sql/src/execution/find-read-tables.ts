// Finds the tables on which the result of a query depends. It reads the compiled program, because
// the authorizer is not told of a table that a query only joins with USING.

import type { Connection, Statement } from '@quorumlite/sqlite'
import { firstWord, foldName, quoteName, type TableList, toTableList } from '@quorumlite/wire'
import { isOrdinarySqlError } from './errors.ts'

/** A table or a view. */
interface Relation {
  /** The quoted name, qualified by its schema. */
  readonly path: string
  readonly schema: string
  readonly name: string
  readonly kind: 'table' | 'view' | 'virtual'
  /** The CREATE statement of a virtual table. It is not read for other relations. */
  readonly sql: string
}

/**
 * The first words of the statements that can be analyzed. PRAGMA is not among them, because it
 * reads the header of the file or the schema without opening a cursor.
 */
export const QUERY_WORDS: ReadonlySet<string> = new Set(['select', 'with', 'values'])
/** Table-valued functions that depend on their arguments only. */
const PURE_FUNCTIONS = ['json_each', 'json_tree', 'jsonb_each', 'jsonb_tree']
/**
 * The modules of virtual tables that read only their shadow tables, and tables that their arguments
 * name.
 */
const LOCAL_MODULE = /^(fts3|fts3tokenize|fts4|fts4aux|fts5|fts5vocab|geopoly|rtree|rtree_i32)$/
const OPEN_OPCODES: ReadonlySet<unknown> = new Set(['OpenRead', 'ReopenIdx', 'VOpen'])
/** The only SQL function that reads tables, as EXPLAIN shows it. */
const READING_FUNCTION = 'rtreecheck(-1)'
const STEP_ROWS = 1_000
const MODULE = /\busing\s+["'`[]?(\w+)/gi

/**
 * Returns the tables that a query reads in all attached databases, named as commits report them.
 * Returns undefined if any commit may change the result.
 */
export function findReadTables(connection: Connection, statement: Statement): TableList {
  if (!statement.readonly || !QUERY_WORDS.has(firstWord(statement.sql))) return undefined
  try {
    const search = new TableSearch(connection)
    return search.addQuery(statement.sql) ? toTableList(search.names) : undefined
  } catch (error) {
    if (isOrdinarySqlError(error)) return undefined
    throw error
  }
}

/**
 * Collects the tables that a query depends on. Each `add` method returns false if it cannot tell
 * which tables those are.
 */
class TableSearch {
  readonly names: Set<string> = new Set()
  readonly #connection: Connection
  readonly #relations: Relation[] = []
  /**
   * The tables, by the number of their database and the root page of the table or of one of its
   * indexes.
   */
  readonly #byRoot = new Map<string, Relation | undefined>()
  readonly #visited = new Set<Relation>()
  /**
   * The virtual tables, by the operand of their VOpen instruction, which is an address. Null stands
   * for one of `PURE_FUNCTIONS`.
   */
  #byOperand: Map<unknown, Relation | null> | undefined

  constructor(connection: Connection) {
    this.#connection = connection
    for (const [number, schema] of this.#all('PRAGMA database_list'))
      if (schema !== 'temp') this.#readSchema(Number(number), String(schema))
  }

  addQuery(sql: string): boolean {
    return this.#opensOf(sql).every(([, opcode, , root, database, operand]) => {
      if (opcode === 'Function') return false
      if (opcode === 'VOpen') return this.#addVirtual(operand)
      return this.#add(this.#byRoot.get(`${Number(database)} ${Number(root)}`))
    })
  }

  #readSchema(number: number, schema: string): void {
    const rows = this.#all(`
      SELECT type, tbl_name, rootpage, iif(type = 'table' AND NOT ifnull(rootpage, 0), sql)
      FROM ${quoteName(schema)}.sqlite_schema WHERE type != 'trigger' ORDER BY type = 'index'`)
    const byName = new Map<string, Relation>()
    for (const [type, table, root, sql] of rows) {
      const name = String(table)
      if (type !== 'index') {
        const kind = type === 'view' ? type : sql === null ? 'table' : 'virtual'
        const path = `${quoteName(schema)}.${quoteName(name)}`
        const relation = { path, schema, name, kind, sql: String(sql) } as const
        byName.set(foldName(name), relation)
        this.#relations.push(relation)
      }
      this.#byRoot.set(`${number} ${Number(root)}`, byName.get(foldName(name)))
    }
  }

  #addVirtual(operand: unknown): boolean {
    this.#byOperand ??= new Map([
      ...PURE_FUNCTIONS.map((name) => [this.#operandOf(`${name}('[]')`), null] as const),
      ...this.#relations
        .filter(({ kind }) => kind === 'virtual')
        .map((relation) => [this.#operandOf(relation.path), relation] as const),
    ])
    const relation = this.#byOperand.get(operand)
    return relation === null || this.#add(relation)
  }

  #add(relation: Relation | undefined): boolean {
    // SQLite and the change feed write the tables with the prefix `sqlite_` without commits
    // reporting them.
    if (!relation || foldName(relation.name).startsWith('sqlite_')) return false
    if (this.#visited.has(relation)) return true
    this.#visited.add(relation)
    if (relation.kind === 'view') return this.addQuery(`SELECT * FROM ${relation.path}`)
    this.names.add(relation.name)
    const others = this.#relations.filter(({ schema }) => schema === relation.schema)
    // For a shadow table, its virtual table is added too. A commit reports the virtual table, but
    // not always the shadow tables that it changes.
    if (relation.kind === 'table') {
      const isOwner = ({ kind, name }: Relation): boolean =>
        kind === 'virtual' && foldName(relation.name).startsWith(`${foldName(name)}_`)
      for (const owner of others.filter(isOwner)) this.names.add(owner.name)
      return true
    }
    const modules = [...relation.sql.matchAll(MODULE)].map(([, name]) => foldName(name!))
    if (modules.length !== 1 || !LOCAL_MODULE.test(modules[0]!)) return false
    // Also adds the tables that the module's arguments may name, such as the external content of
    // FTS or the table of a vocabulary. They may be in another schema.
    return this.#relations.every((it) => !mayName(relation.sql, it.name) || this.#add(it))
  }

  /**
   * Returns the VOpen operand of a virtual table. Undefined if the table cannot be read, for
   * example because its module is missing.
   */
  #operandOf(source: string): unknown {
    try {
      return this.#opensOf(`SELECT 1 FROM ${source}`).find((it) => it[1] === 'VOpen')?.[5]
    } catch (error) {
      if (isOrdinarySqlError(error)) return undefined
      throw error
    }
  }

  /**
   * Returns the instructions of a query's program that open a table or an index, or call a function
   * that does. The others are not kept, because a short query can have millions.
   */
  #opensOf(sql: string): unknown[][] {
    return this.#all(
      `EXPLAIN ${sql}`,
      ([, opcode, , , , operand]) =>
        OPEN_OPCODES.has(opcode) || (opcode === 'Function' && operand === READING_FUNCTION),
    )
  }

  /**
   * Returns the rows of a statement that `keeps` accepts. Parameters are bound as NULL: without
   * values, SQLite makes a plan that is valid for all values.
   */
  #all(sql: string, keeps: (row: unknown[]) => boolean = () => true): unknown[][] {
    using statement = this.#connection.prepare(sql).statement!
    statement.bind(statement.parameterNames.map(() => null))
    const kept: unknown[][] = []
    for (;;) {
      const { rows, done } = statement.step(STEP_ROWS, { integers: 'number' })
      kept.push(...rows.filter(keeps))
      if (done) return kept
    }
  }
}

/**
 * Whether the definition of a virtual table may name `table`. Each module has its own rules for
 * quotes and spaces in arguments, so any mention counts.
 */
function mayName(definition: string, table: string): boolean {
  const unquote = (it: string): string => foldName(it).replaceAll(/["'`[\]]+/g, ' ')
  const [text, name] = [unquote(definition), unquote(table).trim()]
  if (name === '') return true
  for (let at = -1; (at = text.indexOf(name, at + 1)) >= 0;)
    if (!/\w/.test(text.charAt(at - 1) + text.charAt(at + name.length))) return true
  return false
}

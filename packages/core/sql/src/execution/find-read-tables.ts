// Finds the tables on which the result of a query depends. It reads the compiled program, because
// the authorizer is not told of a table that a query only joins with USING.

import type { Connection, Statement } from '@quorumlite/sqlite'
import { firstWord, foldName, type TableList, toTableList } from '@quorumlite/wire'
import { isOrdinarySqlError } from './errors.ts'
import { type Relation, SchemaRelations } from './schema-relations.ts'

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
 * Returns undefined if any commit may change the result, or once `hasTime` has returned false.
 */
export function findReadTables(
  connection: Connection,
  statement: Statement,
  relations: SchemaRelations = new SchemaRelations(),
  hasTime: () => boolean = () => true,
): TableList {
  if (!statement.readonly || !QUERY_WORDS.has(firstWord(statement.sql))) return undefined
  try {
    if (!relations.read(connection, hasTime)) return undefined
    const search = new TableSearch(connection, relations, hasTime)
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
  readonly #relations: SchemaRelations
  readonly #hasTime: () => boolean
  readonly #visited = new Set<Relation>()
  /**
   * The virtual tables, by the operand of their VOpen instruction, which is an address. Null stands
   * for one of `PURE_FUNCTIONS`.
   */
  #byOperand: Map<unknown, Relation | null> | undefined

  constructor(connection: Connection, relations: SchemaRelations, hasTime: () => boolean) {
    this.#connection = connection
    this.#relations = relations
    this.#hasTime = hasTime
  }

  addQuery(sql: string): boolean {
    return this.#opensOf(sql).every(([, opcode, , root, database, operand]) => {
      if (opcode === 'Function') return false
      if (opcode === 'VOpen') return this.#addVirtual(operand)
      return this.#add(this.#relations.atRoot(Number(database), Number(root)))
    })
  }

  #addVirtual(operand: unknown): boolean {
    this.#byOperand ??= new Map([
      ...PURE_FUNCTIONS.map((name) => [this.#operandOf(`${name}('[]')`), null] as const),
      ...this.#relations.virtual.map(
        (relation) => [this.#operandOf(relation.path), relation] as const,
      ),
    ])
    const relation = this.#byOperand.get(operand)
    return relation === null || this.#add(relation)
  }

  #add(relation: Relation | undefined): boolean {
    // SQLite and the change feed write the tables with the prefix `sqlite_` without commits
    // reporting them.
    if (!relation || foldName(relation.name).startsWith('sqlite_')) return false
    if (this.#visited.has(relation)) return true
    // Only virtual tables can make the search long.
    if (this.#relations.virtual.length > 0 && !this.#hasTime()) return false
    this.#visited.add(relation)
    if (relation.kind === 'view') return this.addQuery(`SELECT * FROM ${relation.path}`)
    this.names.add(relation.name)
    // For a shadow table, its virtual table is added too. A commit reports the virtual table, but
    // not always the shadow tables that it changes.
    if (relation.kind === 'table') {
      const isOwner = ({ schema, name }: Relation): boolean =>
        schema === relation.schema && foldName(relation.name).startsWith(`${foldName(name)}_`)
      for (const owner of this.#relations.virtual.filter(isOwner)) this.names.add(owner.name)
      return true
    }
    const modules = [...relation.sql.matchAll(MODULE)].map(([, name]) => foldName(name!))
    if (modules.length !== 1 || !LOCAL_MODULE.test(modules[0]!)) return false
    // Also adds the tables that the module's arguments may name, such as the external content of
    // FTS or the table of a vocabulary. They may be in another schema.
    const definition = unquote(relation.sql)
    return this.#relations.all.every(
      (it) => this.#hasTime() && (!mayName(definition, it.name) || this.#add(it)),
    )
  }

  /**
   * Returns the VOpen operand of a virtual table. Undefined if the table cannot be read, for
   * example because its module is missing.
   */
  #operandOf(source: string): unknown {
    if (!this.#hasTime()) return undefined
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
  #all(sql: string, keeps: (row: unknown[]) => boolean): unknown[][] {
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
 * Whether the unquoted definition of a virtual table may name `table`. Each module has its own rules for
 * quotes and spaces in arguments, so any mention counts.
 */
function mayName(text: string, table: string): boolean {
  const name = unquote(table).trim()
  if (name === '') return true
  for (let at = -1; (at = text.indexOf(name, at + 1)) >= 0;)
    if (!/\w/.test(text.charAt(at - 1) + text.charAt(at + name.length))) return true
  return false
}

function unquote(text: string): string {
  return foldName(text).replaceAll(/["'`[\]]+/g, ' ')
}

import type { Database, OperationOptions } from '@quorumlite/client'
import {
  findNewFault,
  foldName,
  type ForeignKeyFaults,
  MigrationWrites,
  type Queries,
  type QuorumliteError,
  readForeignKeyFaults,
  readForeignKeys,
  splitStatements,
  type TableWrite,
} from '@quorumlite/wire'

type Target = Pick<Database, 'query'>

/**
 * Finds the foreign key violations that the statements of an ORM's migration cause. The old violations
 * of a table are read before the first statement that can add to them, so other tables are not read.
 */
export class MigrationFaults {
  readonly #target: Target
  readonly #options: OperationOptions
  readonly #writes: MigrationWrites
  #before: ForeignKeyFaults
  /** The current names of the tables that had foreign keys at first, and have not been read yet. */
  readonly #unread: Set<string>
  #version = -1

  static async start(target: Target, options: OperationOptions): Promise<MigrationFaults> {
    const writes = await run(target, options, MigrationWrites.start())
    const keys = await run(target, options, readForeignKeys())
    return new MigrationFaults(target, options, writes, new Set(keys.keys().map(foldName)))
  }

  private constructor(
    target: Target,
    options: OperationOptions,
    writes: MigrationWrites,
    unread: Set<string>,
  ) {
    this.#target = target
    this.#options = options
    this.#writes = writes
    this.#unread = unread
    this.#before = { tables: new Set(writes.tables), orphans: [], mismatches: [] }
  }

  /** Call this before a statement or script runs. Returns what it may write. */
  async note(sql: string, settingsOn: ReadonlySet<string>): Promise<TableWrite[]> {
    const writes = this.#writes
    if (!settingsOn.isSubsetOf(writes.settingsOn)) this.#version = -1
    for (const name of settingsOn) writes.settingsOn.add(name)
    const all: TableWrite[] = []
    for (const { text } of splitStatements(sql)) all.push(...(await this.#run(writes.note(text))))
    if (all.length === 0) return all
    if (writes.version !== this.#version && this.#unread.size > 0) await this.#readOldFaults()
    for (const write of all)
      if (write.kind === 'rename' && this.#unread.delete(write.table)) this.#unread.add(write.to)
    return all
  }

  /** Returns the error for a violation that the noted statements have caused, if there is one. */
  async findNew(): Promise<QuorumliteError | undefined> {
    const tables = await this.#run(this.#writes.affectedTables())
    return findNewFault(this.#before, await this.#run(readForeignKeyFaults(tables)))
  }

  async #readOldFaults(): Promise<void> {
    const tables = this.#unread.intersection(await this.#run(this.#writes.affectedTables()))
    this.#version = this.#writes.version
    if (tables.size === 0) return
    const { orphans, mismatches } = await this.#run(readForeignKeyFaults(tables))
    for (const table of tables) this.#unread.delete(table)
    this.#before = {
      tables: this.#before.tables,
      orphans: [...this.#before.orphans, ...orphans],
      mismatches: [...this.#before.mismatches, ...mismatches],
    }
  }

  #run<T>(queries: Queries<T>): Promise<T> {
    return run(this.#target, this.#options, queries)
  }
}

async function run<T>(target: Target, options: OperationOptions, queries: Queries<T>): Promise<T> {
  let step = queries.next()
  while (!step.done) {
    step = await target.query(step.value, [], { ...options, values: true }).then(
      (rows) => queries.next(rows),
      (error: unknown) => queries.throw(error),
    )
  }
  return step.value
}

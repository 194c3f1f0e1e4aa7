import type { Client } from '@quorumlite/client'
import {
  migrate,
  type MigrationOverrides,
  type MigrationSource,
  OVERRIDES_RULE,
} from '@quorumlite/migrations'
import { checkOptions, type OptionRules, rule } from '@quorumlite/wire'
import { OPEN_RULES } from '../open-checked.ts'
import type { EmbeddedDatabase } from '../open-types.ts'
import { closeMachines, MemoryMachine, type MemoryMachineOptions } from './memory-machine.ts'
import { createMemoryNetwork } from './memory-network.ts'

export interface TestDatabaseOptions extends MemoryMachineOptions {
  /**
   * Migrations to apply before the database is returned. Accepts a directory or an array, like
   * `migrate`.
   */
  readonly migrations?: MigrationSource
  /** Same as the `overrides` option of `migrate`. */
  readonly migrationOverrides?: MigrationOverrides
}

export const TEST_DATABASE_RULES: OptionRules<TestDatabaseOptions> = {
  client: OPEN_RULES.client,
  functions: OPEN_RULES.functions,
  limits: OPEN_RULES.limits,
  timing: OPEN_RULES.timing,
  onEvent: OPEN_RULES.onEvent,
  logger: OPEN_RULES.logger,
  migrationOverrides: OVERRIDES_RULE,
  migrations: rule.where(
    'a directory or an array',
    (it) => typeof it === 'string' || 'href' in Object(it) || Array.isArray(it),
  ),
}

/**
 * An in-memory database with the same methods as the `db` returned by `open()`, including `local`.
 */
export interface TestDatabase extends EmbeddedDatabase, AsyncDisposable {
  /** A client for creating, copying and importing additional databases. */
  readonly client: Client
  /**
   * Discards all data. Until then, the database keeps the process running. Closing again has no
   * further effect.
   *
   * @example
   * const db = await createTestDatabase()
   * await db.close()
   */
  close(): Promise<void>
}

/**
 * Creates an empty database that requires no directory, port or thread. It uses a real node and the
 * real driver, so it accepts and rejects the same SQL as in production, with the same errors.
 *
 * @throws QuorumliteError INVALID_ARGUMENT; any error from `migrate`
 * @example
 * await using db = await createTestDatabase({ migrations: './migrations' })
 * await db.execute('insert into job (state) values (?)', ['new'])
 */
export async function createTestDatabase(options: TestDatabaseOptions = {}): Promise<TestDatabase> {
  checkOptions(options, rule.object(TEST_DATABASE_RULES))
  const { migrations, migrationOverrides: overrides = {}, ...machineOptions } = options
  const network = createMemoryNetwork(1)
  const machine = new MemoryMachine(0, network, machineOptions)
  const close = (): Promise<void> => closeMachines([machine], network)
  try {
    const { db, client } = await machine.start()
    if (migrations !== undefined) await migrate(db, migrations, { overrides })
    return Object.assign(db, { client, close, [Symbol.asyncDispose]: close })
  } catch (error) {
    await close()
    throw error
  }
}

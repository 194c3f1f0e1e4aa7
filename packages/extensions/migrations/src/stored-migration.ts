import type { Migration } from './apply-migration.ts'

/** A migration, with what its directory says about it. */
export interface StoredMigration extends Migration {
  /** The ORM whose command line has written the directory, and keeps records of its own. */
  readonly orm?: 'drizzle' | 'drizzle-1' | 'prisma'
  /** Whether the file is in an ORM's directory, but the ORM would not run it. */
  readonly isUnlisted?: boolean
  /** The path of the file in the directory. */
  readonly file?: string
  /** The text of Flyway's script configuration file, such as `V1__users.sql.conf`. */
  readonly flywayConfig?: string
  /** The timestamp that Drizzle has given the migration, in milliseconds. */
  readonly when?: number
  /** SHA-256 of the bytes of the file, in hex, as both ORMs record it. */
  readonly checksum?: string
}

/** A migration whose file has been found, but not yet read. */
export interface MigrationFile extends Omit<StoredMigration, 'sql'> {
  readonly file: string
}

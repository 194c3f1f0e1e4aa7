/** @module @quorumlite/orms */

export { inMigration } from './in-migration.ts'
export { type KnexOptions, knexOptions } from './knex.ts'
export { type SequelizeOptions, sequelizeOptions } from './sequelize.ts'
export {
  createSqlite3,
  type Sqlite3Callback,
  type Sqlite3Database,
  type Sqlite3Method,
  type Sqlite3Module,
  type Sqlite3RunResult,
} from './sqlite3.ts'
export { createDataSource } from './typeorm.ts'

/**
 * Connects Knex, Sequelize, TypeORM and MikroORM to quorumlite.
 *
 * @module quorumlite/orms
 */

export { inMigration } from './in-migration.ts'
export { knexOptions } from './knex.ts'
export { sequelizeOptions } from './sequelize.ts'
export { createSqlite3, type Sqlite3Options } from './sqlite3/module.ts'
export type { Sqlite3Database, Sqlite3Module, Sqlite3Statement } from './sqlite3/types.ts'
export { createDataSource } from './typeorm.ts'

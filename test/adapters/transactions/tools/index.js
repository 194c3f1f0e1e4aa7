// The tests are written once, over this interface. Each function here takes a database and the
// options of an adapter, and returns a tool:
// - `pool` has the operations outside of any transaction.
// - `transaction(work)` passes the operations within a transaction to `work`.
// - `readOnly(work)` does the same in the tool's way to say "read only".
// - `close()` closes the ORM, and leaves the database open.
//
// The operations use the ORM's own methods on the table `item (id, n)`:
// - `find(id)` resolves with `n` or undefined. It locks the row if the ORM accepts that for SQLite.
// - `create(id, n)` and `update(id, n)` write one row.
// - `query(sql)` resolves with the rows of a text, and `execute(sql)` runs a write.

import { openBegin, openTransaction } from './api.js'
import { openDrizzle } from './drizzle.js'
import { openKnex } from './knex.js'
import { openKysely } from './kysely.js'
import { openPrisma } from './prisma.js'
import { openSequelize } from './sequelize.js'
import { openTypeorm } from './typeorm.js'

export const TOOLS = {
  'transaction()': openTransaction,
  'begin()': openBegin,
  Knex: openKnex,
  Sequelize: openSequelize,
  TypeORM: openTypeorm,
  Kysely: openKysely,
  Drizzle: openDrizzle,
  Prisma: openPrisma,
}

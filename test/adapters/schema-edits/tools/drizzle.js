import { generateSQLiteDrizzleJson, generateSQLiteMigration } from 'drizzle-kit/api'
import { sql } from 'drizzle-orm'
import { check, index, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { defaultOf } from '../model.js'
import { withFiles } from './files.js'

const id = () => integer('id').primaryKey({ autoIncrement: true })

function toColumn(column) {
  let builder = { text, integer }[column.type](column.name)
  if (column.required) builder = builder.notNull()
  if (column.unique) builder = builder.unique()
  return column.fallback ? builder.default(defaultOf(column)) : builder
}

function toSnapshot(columns) {
  if (!columns) return generateSQLiteDrizzleJson({})
  const owner = sqliteTable('owner', { id: id() })
  const item = sqliteTable(
    'item',
    {
      id: id(),
      owner_id: integer('owner_id').references(() => owner.id, { onDelete: 'cascade' }),
      body: text('body'),
      ...Object.fromEntries(columns.map((it) => [it.name, toColumn(it)])),
    },
    (table) => [
      check('has_body', sql`body <> ''`),
      ...columns.filter((it) => it.indexed).map(({ name }) => index(`by_${name}`).on(table[name])),
    ],
  )
  const item_id = integer('item_id').references(() => item.id, { onDelete: 'cascade' })
  return generateSQLiteDrizzleJson({
    owner,
    item,
    part: sqliteTable('part', { id: id(), item_id }),
  })
}

export const hasCheck = true
/** drizzle-kit asks on the terminal whether a column was renamed. */
export const skips = ({ kind }) => kind === 'rename'

export const open = (db) =>
  withFiles(db, async (before, after) => {
    const statements = await generateSQLiteMigration(
      await toSnapshot(before),
      await toSnapshot(after),
    )
    return statements.join('\n')
  })

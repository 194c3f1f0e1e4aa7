import createKnex from 'knex'
import { inMigration, knexOptions } from 'quorumlite/orms'
import { defaultOf } from '../model.js'

function define(table, column) {
  const builder = table[column.type](column.name)
  if (column.required) builder.notNullable()
  return column.fallback ? builder.defaultTo(defaultOf(column)) : builder
}

const EDITS = {
  add: (table, { next }) => define(table, next),
  drop: (table, { old }) => table.dropColumn(old.name),
  rename: (table, { old, next }) => table.renameColumn(old.name, next.name),
  change: (table, { next }) => define(table, next).alter(),
  unique: (table, { next }, index) =>
    next.unique
      ? table.unique(next.name, { indexName: index })
      : table.dropUnique(next.name, index),
}

export const hasCheck = true

export function open(db) {
  const knex = createKnex(knexOptions(createKnex, db))
  const applied = []
  /** The name that each renamed column had when its indexes were made. */
  const firstNames = new Map()
  const indexOf = (name) => `one_${firstNames.get(name) ?? name}`
  const apply = async (up, { appended, allowsLoss } = {}) => {
    const file = `${applied.length}.js`
    const next = { file, up: (it) => up(it).then(() => appended && it.raw(appended)), down() {} }
    const migrationSource = {
      getMigrations: async () => [...applied, next],
      getMigrationName: (it) => it.file,
      getMigration: async (it) => it,
    }
    const beforeEach = (it) =>
      it.raw(`PRAGMA quorumlite_overrides = '${allowsLoss ? 'allow-loss' : ''}'`)
    await inMigration(db, () => knex.migrate.latest({ migrationSource, beforeEach }))
    applied.push(next)
  }
  return {
    create: (columns) =>
      apply(async ({ schema }) =>
        schema
          .createTable('owner', (table) => table.increments())
          .createTable('item', (table) => {
            table.increments()
            table.integer('owner_id').references('owner.id').onDelete('cascade')
            table.text('body')
            table.check("body <> ''")
            for (const column of columns) {
              define(table, column)
              if (column.unique) table.unique(column.name, { indexName: indexOf(column.name) })
              if (column.indexed) table.index(column.name)
            }
          })
          .createTable('part', (table) => {
            table.increments()
            table.integer('item_id').references('item.id').onDelete('cascade')
          }),
      ),
    async edit(edit, remedy) {
      const { kind, old, next } = edit
      const alter = (table) => void EDITS[kind](table, edit, indexOf(next?.name))
      await apply(async ({ schema }) => schema.alterTable('item', alter), remedy)
      if (kind === 'rename') firstNames.set(next.name, firstNames.get(old.name) ?? old.name)
    },
    close: () => knex.destroy(),
  }
}

import { createDataSource } from 'quorumlite/orms'
import { DataSource, EntitySchema } from 'typeorm'
import { defaultOf } from '../model.js'

const id = { type: 'integer', primary: true, generated: 'increment' }
const parent = (target) => ({
  [target]: {
    type: 'many-to-one',
    target,
    joinColumn: { name: `${target}_id` },
    onDelete: 'CASCADE',
  },
})

const toColumn = (column) => ({
  type: column.type,
  nullable: !column.required,
  unique: column.unique,
  default: defaultOf(column),
})

const toEntities = (columns) =>
  [
    { name: 'owner', columns: { id } },
    {
      name: 'item',
      columns: {
        id,
        body: { type: 'text', nullable: true },
        ...Object.fromEntries(columns.map((it) => [it.name, toColumn(it)])),
      },
      relations: parent('owner'),
      checks: [{ expression: `"body" <> ''` }],
      indices: columns.filter((it) => it.indexed).map(({ name }) => ({ columns: [name] })),
    },
    { name: 'part', columns: { id }, relations: parent('item') },
  ].map((it) => new EntitySchema(it))

export const hasCheck = true
/** TypeORM writes DROP INDEX for each index that its entities lack. */
export const dropsUnknownIndexes = true
/** Its SQL cannot name a UNIQUE constraint that it removes. */
export const hasUniqueConstraints = true

export function open(db) {
  const applied = []
  const use = async (options, work) => {
    const source = await createDataSource(DataSource, db, options).initialize()
    return work(source).finally(() => source.destroy())
  }
  const apply = async (columns, notUnique, { appended, allowsLoss } = {}) => {
    // `typeorm migration:generate` writes these queries into a file.
    const { upQueries } = await use({ entities: toEntities(columns) }, ({ driver }) =>
      driver.createSchemaBuilder().log(),
    )
    const name = `Edit170000000000${applied.length}`
    class Generated {
      name = name
      async up(runner) {
        for (const { query, parameters } of upQueries) await runner.query(query, parameters)
        // The generated queries do not remove the constraint of a single column.
        const { uniques } = notUnique ? await runner.getTable('item') : { uniques: [] }
        const removed = uniques.filter(({ columnNames }) => columnNames.includes(notUnique))
        if (removed.length > 0) await runner.dropUniqueConstraints('item', removed)
        if (appended) await runner.query(appended)
      }
    }
    class Overridden extends Generated {
      async up(runner) {
        await runner.query("PRAGMA quorumlite_overrides = 'allow-loss'")
        await super.up(runner)
        await runner.query("PRAGMA quorumlite_overrides = ''")
      }
    }
    const migrations = [...applied, allowsLoss ? Overridden : Generated]
    await use({ migrations }, (source) => source.runMigrations())
    applied.push(migrations.at(-1))
  }
  return {
    create: apply,
    edit: ({ kind, next, after }, remedy) =>
      apply(after, kind === 'unique' && !next.unique && next.name, remedy),
  }
}

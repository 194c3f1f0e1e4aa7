// Rebuilds a parent table with a tool for JavaScript. Usage: node rebuild.js TOOL URL

const [tool, url] = process.argv.slice(2)
const authToken = process.env.QUORUMLITE_TOKEN
const isFile = url.startsWith('file:')

const TOOLS = {
  async knex() {
    const { default: knex } = await import('knex')
    const { default: Libsql } = await import('@libsql/knex-libsql')
    // On a file, the driver of libSQL needs the package sqlite3, so Knex gets libSQL's own binding.
    const { default: BetterSqlite } = await import('knex/lib/dialects/better-sqlite3/index.js')
    const { default: Database } = await import('libsql')
    class Local extends BetterSqlite {
      _driver() {
        return Database
      }
    }
    const filename = isFile ? url.slice('file:'.length) : `${url}?authToken=${authToken}`
    const client = isFile ? Local : Libsql
    const db = knex({ client, connection: { filename }, useNullAsDefault: true })
    await db.schema.alterTable('author', (table) => table.text('name').notNullable().alter())
  },

  async 'mikro-orm'() {
    const { EntitySchema, MikroORM } = await import('@mikro-orm/libsql')
    const id = { type: 'integer', primary: true }
    const Author = new EntitySchema({ name: 'Author', properties: { id, name: { type: 'text' } } })
    const author = { kind: 'm:1', entity: 'Author', nullable: true, deleteRule: 'cascade' }
    const Book = new EntitySchema({ name: 'Book', properties: { id, author } })
    const target = isFile
      ? { dbName: url.slice('file:'.length) }
      : { dbName: url, password: authToken }
    const orm = await MikroORM.init({ entities: [Author, Book], ...target })
    await orm.schema.updateSchema()
  },

  /** Payload has tables of its own: the first run creates them, and the second changes a field. */
  async payload() {
    const { buildConfig, getPayload } = await import('payload')
    const { sqliteAdapter } = await import('@payloadcms/db-sqlite')
    const isFirst = process.argv[4] === 'create'
    const fields = [
      { name: 'name', type: 'text', defaultValue: isFirst ? 'somebody' : 'nobody' },
      { name: 'books', type: 'array', fields: [{ name: 'title', type: 'text' }] },
    ]
    const config = buildConfig({
      secret: 'test',
      telemetry: false,
      typescript: { autoGenerate: false },
      collections: [{ slug: 'author', timestamps: false, fields }],
      db: sqliteAdapter({ client: { url, authToken } }),
    })
    const payload = await getPayload({ config })
    const data = { name: 'ann', books: ['a', 'b', 'c'].map((id) => ({ id, title: id })) }
    if (isFirst) await payload.create({ collection: 'author', data })
  },
}

await TOOLS[tool]()
process.exit(0)

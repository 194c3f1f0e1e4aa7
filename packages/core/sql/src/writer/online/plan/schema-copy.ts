import { CaptureBuffer, type Connection, type EngineBase, type PageStore } from '@quorumlite/sqlite'
import { allowingQuotedStrings, CAPTURE_STATE_TABLE, CHANGES_TABLE } from '@quorumlite/wire'

/** A virtual table creates its own shadow tables, and SQLite creates its internal tables. */
const DEFINITIONS = `SELECT sql FROM main.sqlite_schema WHERE sql NOT NULL
  AND name NOT IN ('sqlite_sequence', '${CHANGES_TABLE}', '${CAPTURE_STATE_TABLE}')
  AND name NOT GLOB 'sqlite_stat*' AND (type <> 'table' OR name NOT IN (
    SELECT name FROM temp.pragma_table_list WHERE schema = 'main' AND type = 'shadow'))
  ORDER BY type <> 'table', type <> 'view', rowid`
const HAS_STATISTICS = `SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_stat1'`

/**
 * Creates a database in memory that has the schema of `database`, and no rows.
 *
 * @throws SqliteError
 */
export function copySchema(engine: EngineBase, name: string, database: Connection): PageStore {
  using stack = new DisposableStack()
  const store = stack.use(engine.createStore(name))
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  {
    using copy = connectToCopy(store)
    copy.begin()
    new CaptureBuffer(copy).trusting('schema', () => {
      for (const [sql] of database.cached(DEFINITIONS).all()) {
        using statement = copy.prepare(allowingQuotedStrings(String(sql))).statement!
        statement.run()
      }
    })
    if (database.cached(HAS_STATISTICS).all().length > 0) copy.exec('ANALYZE sqlite_schema')
    copy.commit()
  }
  store.publish(store.speculativeCount)
  stack.move()
  return store
}

export function connectToCopy(store: PageStore): Connection {
  return store.connect({ view: 'speculative', writable: true, profile: 'writer' })
}

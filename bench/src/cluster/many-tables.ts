// Gives a database a large schema quickly: an import takes much less time than the CREATEs would.

import type { Client } from '@quorumlite/client'
import { fileOf } from '@quorumlite/harness/hostile/slow-files'

const TABLES_PER_STEP = 200
const TIMEOUT_MS = 600_000
/** An import has a fixed time to parse the schema, which a cold or busy leader may exceed. */
const ATTEMPTS = 5

/** Replaces the content of the database with empty tables, whose names are `many1` and so on. */
export async function importManyTables(
  client: Client,
  database: string,
  count: number,
  columns: string,
): Promise<void> {
  // Each CREATE scans `sqlite_schema`, so the time would grow quadratically. The script avoids that
  // by keeping the earlier rows of the schema in another table until its end.
  const script = ['BEGIN', 'CREATE TABLE kept AS SELECT * FROM sqlite_schema LIMIT 0']
  const created = "FROM sqlite_schema WHERE tbl_name LIKE 'many%'"
  for (let i = 1; i <= count; i++) {
    script.push(`CREATE TABLE many${i}(${columns})`)
    if (i % TABLES_PER_STEP === 0)
      script.push(`INSERT INTO kept SELECT * ${created}`, `DELETE ${created}`)
  }
  script.push('INSERT INTO sqlite_schema SELECT * FROM kept', 'COMMIT')
  const file = await fileOf(script.join(';'))
  for (let attempt = 1; ; attempt++) {
    try {
      return await client.importDatabase(database, file, { timeoutMs: TIMEOUT_MS, replace: true })
    } catch (error) {
      // Release 0.6.0, which can run as `--base`, says "takes".
      if (attempt === ATTEMPTS || !/(took|takes) longer than/.test(String(error))) throw error
    }
  }
}

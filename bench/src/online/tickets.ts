// The data set of the `online` suite: tickets with two indexes and a full-text index, and half as many
// comments, which are deleted with their ticket. Both systems compute the same rows from the same SQL.

import { closeSync, existsSync, openSync, renameSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'

export function ticketColumns(scoreType: string): string {
  return `id INTEGER PRIMARY KEY, customer INTEGER NOT NULL, status TEXT NOT NULL, subject TEXT NOT NULL,
    updated INTEGER NOT NULL, priority INTEGER NOT NULL DEFAULT 0, score ${scoreType} DEFAULT 0, old_code TEXT`
}

export const TICKET_INDEXES = `CREATE INDEX ticket_customer ON ticket (customer);
  CREATE INDEX ticket_updated ON ticket (updated)`

const INDEX_NEW = 'INSERT INTO search (rowid, subject) VALUES (new.id, new.subject);'
const REMOVE_OLD = `INSERT INTO search (search, rowid, subject) VALUES ('delete', old.id, old.subject);`
export const SEARCH_TRIGGERS: string = `CREATE TRIGGER ticket_insert AFTER INSERT ON ticket BEGIN ${INDEX_NEW} END;
  CREATE TRIGGER ticket_delete AFTER DELETE ON ticket BEGIN ${REMOVE_OLD} END;
  CREATE TRIGGER ticket_update AFTER UPDATE OF subject ON ticket BEGIN ${REMOVE_OLD} ${INDEX_NEW} END`

const COMMENT_COLUMNS = 'id INTEGER PRIMARY KEY, ticket_id INTEGER NOT NULL, body TEXT NOT NULL'
const COMMENT_KEY = 'FOREIGN KEY (ticket_id) REFERENCES ticket (id) ON DELETE CASCADE'
const COMMENT_INDEX = 'CREATE INDEX comment_ticket ON comment (ticket_id)'
/** Each word of a subject comes from a vocabulary of one of these sizes. */
export const VOCABULARIES: readonly number[] = [251, 1_021, 4_093, 16_381]
const HASH = '(i * 2654435761 % 4294967291)'
const WORDS = VOCABULARIES.map((size) => `'word' || (${HASH} % ${size})`).join(` || ' ' || `)
const CSV_CHUNK_ROWS = 10_000

/** @param numbers a table with a column `i` that counts from 1 to `rows` */
function insertRows(numbers: string, rows: number): string {
  return `INSERT INTO ticket SELECT i, ${HASH} % ${Math.ceil(rows / 10)},
      CASE WHEN i % 7 = 0 THEN 'open' ELSE 'closed' END, ${WORDS}, i, i % 5, i % 100, 'T-' || ${HASH} FROM ${numbers};
    INSERT INTO comment SELECT i / 2, i, 'Comment ' || ${HASH} FROM ${numbers} WHERE i % 2 = 0`
}

/** The statements that create the data set in PostgreSQL. */
export function postgresScript(rows: number): string[] {
  return [
    `SET maintenance_work_mem = '1GB'`,
    `CREATE TABLE ticket (${ticketColumns('INTEGER')}); CREATE TABLE comment (${COMMENT_COLUMNS})`,
    insertRows(`generate_series(1::bigint, ${rows}) AS i`, rows),
    `${TICKET_INDEXES}; ${COMMENT_INDEX}; ALTER TABLE comment ADD ${COMMENT_KEY}`,
    `CREATE INDEX search ON ticket USING gin (to_tsvector('simple', subject))`,
    'VACUUM ANALYZE',
  ]
}

/** Returns the path of the data set as a SQLite file, and creates the file if it is missing. */
export function sqliteFile(directory: string, rows: number): string {
  return createOnce(join(directory, `tickets-${rows}.db`), (file) => {
    using db = new DatabaseSync(file, { enableForeignKeyConstraints: false })
    const numbers = `(WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) SELECT i FROM n)`
    db.exec(`PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000;
      CREATE TABLE ticket (${ticketColumns('INTEGER')});
      CREATE TABLE comment (${COMMENT_COLUMNS}, ${COMMENT_KEY});
      ${insertRows(numbers, rows)}; ${TICKET_INDEXES}; ${COMMENT_INDEX};
      CREATE VIRTUAL TABLE search USING fts5 (subject, content = ticket, content_rowid = id);
      INSERT INTO search (search) VALUES ('rebuild'); ${SEARCH_TRIGGERS}; ANALYZE`)
  })
}

/** Returns the path of a CSV file with this many rows, and creates the file if it is missing. */
export function csvFile(directory: string, rows: number): string {
  return createOnce(join(directory, `contacts-${rows}.csv`), (file) => {
    const descriptor = openSync(file, 'w')
    let text = 'number,name,email,visits\n'
    for (let i = 1; i <= rows; i++) {
      text += `${i},Contact ${(i * 7_919) % 100_003},contact${i}@example.com,${i % 97}\n`
      if (i % CSV_CHUNK_ROWS > 0 && i < rows) continue
      writeSync(descriptor, text)
      text = ''
    }
    closeSync(descriptor)
  })
}

/** An interrupted run must not leave a file that the next one takes for complete. */
function createOnce(path: string, create: (file: string) => void): string {
  if (existsSync(path)) return path
  const partial = `${path}.partial`
  rmSync(partial, { force: true })
  create(partial)
  renameSync(partial, path)
  return path
}

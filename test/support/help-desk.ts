// A small schema with everything that a long write has to get right, long writes on it, and the small
// writes that run beside them. Plain SQLite, given the same statements in commit order, is the reference.

import { DatabaseSync, type SQLOutputValue } from 'node:sqlite'
import type { Client } from '@quorumlite/client'
import { FOREIGN_KEYS_UNSET } from '@quorumlite/wire'
import type { SeededRandom } from '../sim/random.ts'

const series = (count: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n limit ${count})`

const TICKET_COLUMNS = `owner integer references users on delete set null, code text unique,
  status text not null default 'open', body text, score real, edits integer not null default 0`
const TICKET_OBJECTS = `
  create index tickets_owner on tickets (owner);
  create index tickets_open on tickets (lower(body)) where status = 'open';
  create trigger tickets_added after insert on tickets begin
    insert into search (rowid, body) values (new.id, new.body); end;
  create trigger tickets_removed after delete on tickets begin
    insert into search (search, rowid, body) values ('delete', old.id, old.body); end;
  create trigger tickets_changed after update of id, body on tickets begin
    insert into search (search, rowid, body) values ('delete', old.id, old.body);
    insert into search (rowid, body) values (new.id, new.body); end;
  create trigger tickets_edited after update of status on tickets begin
    update tickets set edits = edits + 1 where id = new.id; end;`

export const HELP_DESK = `
  create table users (id integer primary key, name text not null, credit integer default 0);
  create table tickets (id integer primary key autoincrement, ${TICKET_COLUMNS});
  create virtual table search using fts5(body, content = tickets, content_rowid = id);
  create virtual table words using fts5vocab(search, instance);
  ${TICKET_OBJECTS}
  create table comments (id integer primary key, body text,
    ticket integer not null references tickets on delete cascade on update cascade,
    parent integer references comments on delete cascade);
  create index comments_ticket on comments (ticket);
  create table tags (ticket integer references tickets on delete cascade on update cascade,
    name text collate nocase, weight, primary key (name, ticket)) without rowid;
  create table sessions (id text primary key, user integer, data blob, size as (length(data)));
  create table events (kind text, ticket integer);
  create table audit (id integer primary key, user integer);
  create trigger users_changed after update of credit on users begin
    insert into audit (user) values (new.id); end;
  create virtual table notes using fts5(body);
  insert into users (name) ${series(20)} select 'user ' || i from n;
  insert into tickets (owner, code, status, body, score) ${series(120)}
    select i % 20 + 1, 'c' || i, iif(i % 3, 'open', 'closed'), 'w' || (i % 7) || ' w' || i, i / 4.0 from n;
  insert into comments (ticket, body, parent) ${series(150)}
    select i % 60 + 1, 'text ' || i, iif(i > 60 and i % 2, i - 60, null) from n;
  insert into tags ${series(100)} select i % 50 + 1, 't' || (i % 9), i from n;
  insert into sessions (id, user, data) ${series(80)} select 's' || i, i % 20 + 1, zeroblob(i) from n;
  insert into events ${series(90)} select 'e' || (i % 4), i from n;
  delete from events where ticket % 5 = 0;
  insert into notes ${series(10)} select 'note ' || i from n`

export interface LongWrite {
  readonly name: string
  readonly statements: readonly string[]
  /** Whether it runs with foreign keys off, and checks them at the end. */
  readonly isMigration?: boolean
  /** The tables to which other writes have to wait, or `all`. */
  readonly locks?: readonly string[] | 'all'
  /** Whether a concurrent write can make it fail. */
  readonly mayFail?: boolean
}

const rebuild = (table: string, columns: string, copy: string, rest = ''): string[] => [
  `create table rebuilt (${columns})`,
  `insert into rebuilt ${copy} from ${table}`,
  `drop table ${table}`,
  `alter table rebuilt rename to ${table}`,
  ...(rest ? [rest] : []),
]
const REBUILT_TICKETS = rebuild(
  'tickets',
  `id integer primary key autoincrement, ${TICKET_COLUMNS.replace('score real', 'score text')}`,
  `select id, owner, code, status, body, coalesce(score, 0) * 2, edits`,
  TICKET_OBJECTS,
)
const TICKET_FAMILY = ['tickets', 'comments', 'tags', 'search']

export const LONG_WRITES: readonly LongWrite[] = [
  { name: 'index', statements: ['create index added on tickets (status, score desc)'] },
  {
    name: 'partial index',
    statements: [`create index added on tags (weight % 7) where weight > 3`],
  },
  {
    name: 'unique index',
    statements: ['create unique index added on tickets (score)'],
    mayFail: true,
  },
  { name: 'analyze', statements: ['analyze'] },
  { name: 'vacuum', statements: ['vacuum'], locks: ['events'] },
  { name: 'add column', statements: [`alter table tickets add column due text default 'soon'`] },
  { name: 'drop column', statements: ['alter table tickets drop column score'] },
  { name: 'rename column', statements: ['alter table tags rename weight to rank'] },
  { name: 'rename table', statements: ['alter table sessions rename to logins', 'analyze'] },
  {
    name: 'check',
    statements: ['alter table comments add column n default 1 check (length(body) < 40)'],
    mayFail: true,
  },
  { name: 'drop table', statements: ['drop table events', 'drop table sessions'] },
  {
    name: 'update',
    statements: [`update tickets set body = body || ' seen' where status = 'open'`],
  },
  {
    name: 'update with trigger',
    statements: [`update tickets set status = 'old' where score < 15`],
  },
  { name: 'update of keys', statements: ['update tickets set id = id + 1000 where id % 2'] },
  {
    name: 'update without rowid',
    statements: ['update tags set name = upper(name), weight = -weight'],
  },
  { name: 'update with clock', statements: [`update sessions set user = 0 where date() > '2000'`] },
  {
    name: 'update at random',
    statements: ['update sessions set data = randomblob(8) where user > 5'],
  },
  { name: 'delete with cascade', statements: [`delete from tickets where status = 'closed'`] },
  { name: 'delete with set null', statements: [`delete from users where credit = 0 and id > 5`] },
  { name: 'delete all', statements: ['delete from events'] },
  {
    name: 'several steps',
    statements: [
      `delete from comments where body like '%7'`,
      'delete from tickets where score > 20',
      'update sessions set user = user + 1; update sessions set user = user * 2 where user > 9',
    ],
  },
  { name: 'rebuild', statements: REBUILT_TICKETS, isMigration: true },
  {
    name: 'backfill and rebuild',
    statements: [`update tickets set body = 'w0' where score > 25`, ...REBUILT_TICKETS],
    isMigration: true,
  },
  {
    name: 'rebuild with a new foreign key',
    statements: rebuild(
      'sessions',
      'id text primary key, user integer references users, data blob, size as (length(data))',
      '(id, user, data) select id, user, data',
    ),
    isMigration: true,
    mayFail: true,
  },
  {
    name: 'copy',
    statements: [
      'create table old (id integer primary key, body)',
      'insert into old select id, body from tickets where score > 9',
    ],
  },
  {
    name: 'rebuild without a key',
    statements: rebuild('events', 'kind text, ticket text', 'select *'),
    isMigration: true,
    locks: ['events'],
  },
  {
    name: 'backfill with a lookup',
    statements: ['update sessions set data = (select name from users where id = user)'],
    locks: ['sessions', 'users'],
  },
  {
    name: 'rebuild, and then a lookup',
    statements: [
      ...REBUILT_TICKETS,
      'update events set kind = (select status from tickets where id = ticket)',
    ],
    isMigration: true,
    locks: ['events', ...TICKET_FAMILY],
  },
  {
    name: 'audited update',
    statements: ['update users set credit = credit + 1'],
    locks: ['users', 'audit'],
  },
  {
    name: 'count',
    statements: ['insert into events select count(*), max(id) from comments'],
    locks: ['events', 'comments'],
  },
  {
    name: 'limit',
    statements: [
      'delete from events where rowid in (select rowid from events order by ticket desc, kind limit 30)',
    ],
    locks: ['events'],
  },
  {
    name: 'full-text rebuild',
    statements: [`insert into search (search) values ('rebuild')`],
    locks: TICKET_FAMILY,
  },
  {
    name: 'import',
    statements: [
      'create table imported (v)',
      `insert into imported ${series(300)} select i from n`,
    ],
  },
  {
    name: 'counter',
    statements: [`analyze; update sqlite_sequence set seq = seq + 50`],
    locks: 'all',
  },
]

/** Makes a batch too slow for the SQL worker, without using a table. */
export const SLOW: string = `${series(9_000)} select max(i) from n`

export interface LongWriteOptions {
  readonly inTransaction: boolean
  readonly database?: string
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/** Returns the log index of the commit, and for a batch how many rows each statement has changed. */
export async function runLongWrite(
  client: Client,
  { statements, isMigration = false }: Pick<LongWrite, 'statements' | 'isMigration'>,
  { inTransaction, database: name = 'main', ...given }: LongWriteOptions,
): Promise<{ index: number; changes: number[] | undefined }> {
  const database = client.database(name)
  const options = { timeoutMs: 600_000, ...given }
  if (statements[0] === 'vacuum') {
    const { position } = await database.execute('vacuum', [], options)
    return { index: position.index, changes: undefined }
  }
  if (!inTransaction) {
    const settings = { foreignKeysOff: isMigration, migration: isMigration }
    const results = await database.batch([...statements, SLOW], { ...options, ...settings })
    const changes = results.slice(0, -1).map((it) => it.changes)
    return { index: results[0]!.position.index, changes }
  }
  const tx = await database.begin({ ...options, long: true })
  try {
    await tx.execute(`${FOREIGN_KEYS_UNSET}; pragma foreign_keys = ${!isMigration}`)
    for (const sql of statements) await tx.execute(sql)
    if ((await tx.query('pragma foreign_key_check')).length > 0)
      throw Object.assign(new Error('an orphan'), { code: 'CONSTRAINT_FOREIGNKEY' })
  } catch (error) {
    await tx.rollback().catch(() => undefined)
    throw error
  }
  await tx.commit()
  return { index: client.position!.index, changes: undefined }
}

/** A small write, with the table that it names. It may fail, as before or after a long write. */
export function smallWrite(random: SeededRandom): { table: string; sql: string } {
  const below = (limit: number): number => 1 + random.below(limit)
  const [ticket, user, comment] = [below(130), below(21), below(160)]
  const word = `'w${random.below(9)}'`
  const tag = `'${random.pick(['t', 'T'])}${random.below(9)}'`
  const value = random.pick([
    'null',
    '1.5',
    '2',
    "x'00ff'",
    "cast(x'ff' as text)",
    '9007199254740993',
  ])
  const [table, sql] = random.pick<[string, string]>([
    [
      'tickets',
      `insert into tickets (owner, status, body, score) values (${user}, 'open', ${word}, ${100 + below(400)})`,
    ],
    [
      'tickets',
      `update tickets set status = iif(status = 'open', 'closed', 'open') where id = ${ticket}`,
    ],
    ['tickets', `update tickets set status = 'closed', body = ${word} where id = ${ticket}`],
    ['tickets', `update tickets set score = ${below(3000) / 99} where id = ${ticket}`],
    ['tickets', `update tickets set code = 'c${below(125)}' where id = ${ticket}`],
    ['tickets', `update tickets set code = null where id = ${ticket}`],
    ['tickets', `update tickets set id = ${200 + below(50)} where id = ${ticket}`],
    ['tickets', `delete from tickets where id = ${ticket}`],
    ['tickets', `delete from tickets where id = (select max(id) from tickets)`],
    [
      'comments',
      `insert into comments (ticket, body, parent) values (${ticket}, ${word}, ${comment})`,
    ],
    ['comments', `update comments set ticket = ${ticket} where id = ${comment}`],
    [
      'comments',
      `update comments set body = printf('%.*c', ${below(41)}, 'x') where id = ${comment}`,
    ],
    ['comments', `delete from comments where id = ${comment}`],
    ['tags', `replace into tags values (${below(50)}, ${tag}, ${below(99)})`],
    [
      'tags',
      `update or ignore tags set name = ${tag} where ticket = ${below(50)} and name = 't${random.below(9)}'`,
    ],
    ['tags', `delete from tags where ticket = ${below(50)}`],
    ['users', `update users set credit = credit + 1 where id = ${user}`],
    ['users', `insert into users (name) values (${word})`],
    [
      'sessions',
      `replace into sessions (id, user, data) values ('s${below(99)}', ${user}, ${value})`,
    ],
    [
      'sessions',
      random.chance(0.05)
        ? 'delete from sessions'
        : `delete from sessions where id = 's${below(99)}'`,
    ],
    ['events', `insert into events values (${word}, ${ticket})`],
    ['events', `delete from events where ticket = ${ticket}`],
  ])
  return random.chance(0.03)
    ? { table: 'notes', sql: `insert into notes values (${word})` }
    : { table, sql }
}

type Query = (sql: string) => Promise<unknown[][]> | unknown[][]

/** Everything that SQL can see, apart from hidden rowids and the values of `randomblob`. */
export async function helpDeskContents(query: Query): Promise<Record<string, string[]>> {
  const schema = `select name, sql from sqlite_schema where name not glob 'sqlite_[qs][ut]*'
    and tbl_name not glob '*_migration*' order by name`
  const tables = `select name from pragma_table_list where schema = 'main' and type in ('table', 'virtual')
    and name not glob 'sqlite_[qs][uct]*' and name not glob '*_migration*' order by name`
  const contents: Record<string, string[]> = { schema: (await query(schema)).map(String) }
  for (const [table] of await query(tables)) {
    const columns = await query(
      `select name from pragma_table_xinfo('${String(table)}') where hidden <> 1`,
    )
    const values = columns.map(([name]) => {
      const column = `"${String(name)}"`
      const isRandom = `typeof(${column}) = 'blob' and length(${column}) = 8`
      return `typeof(${column}) || ' ' || iif(${isRandom}, '', iif(typeof(${column}) = 'real', round(${column} * 1e6), hex(${column})))`
    })
    const rows = await query(`select ${values.join()} from "${String(table)}"`)
    contents[String(table)] = rows.map(String).sort()
  }
  return contents
}

export class Reference {
  readonly #db = new DatabaseSync(':memory:')

  constructor(schema: string = HELP_DESK) {
    this.#db.exec(schema)
  }

  /** Runs statements as one transaction, and returns how many rows each has changed. */
  write(
    { statements, isMigration }: Pick<LongWrite, 'statements' | 'isMigration'>,
    keeps = true,
  ): number[] {
    const db = this.#db
    if (statements[0] === 'vacuum') return (db.exec('vacuum'), [0])
    db.exec(`pragma foreign_keys = ${isMigration ? 'off' : 'on'}; begin`)
    try {
      const counters = isMigration ? this.#counters() : []
      const changes = statements.map((script) => {
        if (/^(create|alter|drop|analyze$)/.test(script.trim())) return (db.exec(script), 0)
        const counts = script
          .split('; ')
          .map((sql) => (sql === 'analyze' ? 0 : db.prepare(sql).run().changes))
        return counts.reduce<number>((sum, count) => sum + Number(count), 0)
      })
      // Unlike in plain SQLite, a rebuilt table keeps its counter: docs/guides/migrations.md
      for (const { name, seq } of counters)
        db.prepare(
          'update sqlite_sequence set seq = max(seq, cast(? as integer)) where name = ?',
        ).run(seq!, name!)
      if (isMigration && db.prepare('pragma foreign_key_check').get()) throw new Error('an orphan')
      if (keeps) db.exec('commit')
      return changes
    } finally {
      if (db.isTransaction) db.exec('rollback')
    }
  }

  #counters(): Record<string, SQLOutputValue>[] {
    const exists = this.#db
      .prepare(`select 1 from sqlite_schema where name = 'sqlite_sequence'`)
      .get()
    return exists ? this.#db.prepare('select name, seq from sqlite_sequence').all() : []
  }

  /** Whether the write would fail now. */
  refuses(write: Pick<LongWrite, 'statements' | 'isMigration'>): boolean {
    try {
      this.write(write, false)
      return false
    } catch {
      return true
    }
  }

  contents(): Promise<Record<string, string[]>> {
    return helpDeskContents(
      (sql) => this.#db.prepare(sql, { returnArrays: true }).all() as unknown as unknown[][],
    )
  }
}

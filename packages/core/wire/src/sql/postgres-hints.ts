// Suggests the equivalent from docs/reference/sql.md for a PostgreSQL construct that SQLite has
// rejected. Only the name or the place that SQLite reports counts, so a hint never comes from a
// string, a comment, or a part of the statement that is not at fault.

import { tokenize } from '../browser/tokenizer.ts'

type Hints = readonly (readonly [pattern: RegExp, hint: string])[]

const JSON_ARRAY =
  'Store an array as JSON, and search it with `in (select value from json_each(tags))`'
const ENUM = "Instead of an enum or a domain, write `text check (state in ('new', 'paid'))`"
const SEQUENCE =
  'There are no sequences. Write `id integer primary key`, and add `autoincrement` so that IDs are never reused'
const DATE_PARTS =
  "Write `date(at, 'start of month')`, `cast(strftime('%Y', at) as integer)` or `unixepoch(at)`"
const FULL_TEXT = 'For full-text search, run `create virtual table search using fts5(body)`'
const SCHEMAS = 'There are no schemas. Prefix the table names, or use separate databases'
const CATALOG = 'Write `select name, sql from sqlite_schema` or `pragma table_info(t)`'
const UUID = 'Write `uuid4()`, or `text default (uuid4())` for a column'
const ROLLUP = 'There is no ROLLUP. Combine the groups with `UNION ALL`'

/** The patterns match the name of a function, table or type that SQLite does not know. */
const FUNCTIONS: Hints = [
  [
    /^(now|(clock|statement|transaction)_timestamp)$/,
    "Write `datetime('now')`, or `default current_timestamp` for a column. To add such a column to a table with rows, rebuild the table",
  ],
  [/^(date_trunc|date_part|to_char)$/, DATE_PARTS],
  [
    /^(greatest|least)$/,
    'Write `max(a, b)` or `min(a, b)`, which return NULL if any argument is NULL',
  ],
  [/^(any|unnest)$/, JSON_ARRAY],
  [/^(jsonb?|array)_agg$/, 'Write `json_group_array(x)`'],
  [
    /^generate_series$/,
    'Write `with recursive s(n) as (values (1) union all select n + 1 from s where n < 9) select n from s`',
  ],
  [/^(to_tsvector|(plain|phrase|websearch_)?to_tsquery)$/, FULL_TEXT],
  [/^(nextval|currval)$/, SEQUENCE],
  [/^setval$/, "Write `update sqlite_sequence set seq = 999 where name = 't'`"],
  [/^(gen_random_uuid|uuid_generate_v4)$/, UUID],
  [/^(rollup|cube)$/, ROLLUP],
  [/^pg_(total_)?relation_size$/, 'Write `select name, sum(pgsize) from dbstat group by name`'],
  [/^version$/, 'Write `select sqlite_version()`'],
]
const TYPES: Hints = [
  [/\[\d*\]$/, JSON_ARRAY],
  [/^(small|big)?serial$/, SEQUENCE],
  [/^(bigint|smallint|bool|boolean)$/, 'Declare the column as `integer`'],
  [/^bytea$/, 'Declare the column as `blob`'],
  [/^(numeric|decimal)\b/, 'Declare the column as `text constraint "type decimal(12,2)"`'],
  [
    /^(timestamp|timestamptz|date)\b/,
    'Store times in UTC, as in `text constraint "type timestamptz"`',
  ],
  [/^uuid$/, UUID],
  [/^jsonb?$/, 'Write `doc text check (json_valid(doc))`'],
]

/**
 * The patterns match the result of `outline`, in which ▸ precedes the token that SQLite reports. That
 * is often the next token, because SQLite takes an unknown keyword for a name.
 */
const SYNTAX: Hints = [
  [
    /^((create( unique)?|drop) index concurrently ▸|reindex ▸ (index|table) concurrently)/,
    'Omit CONCURRENTLY. Writes wait until the index is built, and reads continue',
  ],
  [/^create (unique )?index .* ▸ using /, 'Omit USING, because all indexes are B-trees'],
  [/▸ ilike |ilike ▸ /, 'Instead of ILIKE, write `unicode_lower(name) like unicode_lower(?)`'],
  [/▸ : :/, 'Instead of ::, write `cast(x as integer)`'],
  [
    /(▸ for|for ▸) (update|share|no key|key share) /,
    'Omit FOR UPDATE and FOR SHARE, because each database runs one write transaction at a time',
  ],
  [/^▸ lock /, 'Omit LOCK TABLE, because each database runs one write transaction at a time'],
  [/^▸ truncate /, 'Instead of TRUNCATE, write `delete from t`'],
  [
    /^alter table .* (alter (column )?\S+ (▸ type|(set|drop) ▸ (data|default))|add (constraint \S+ )?▸ (primary|unique|foreign)) /,
    'ALTER TABLE cannot make this change. Create a new table, copy the rows into it, drop the old table, and rename the new one',
  ],
  [
    /^alter table .* ((add|drop) (column )?if (not )?▸ exists|▸ , (add|drop|alter|rename)) /,
    'Write one ALTER TABLE for each change, without IF EXISTS or IF NOT EXISTS',
  ],
  [
    /^drop (table|view|index) .* ▸ (cascade|restrict) /,
    'Omit CASCADE and RESTRICT, and drop each object by its name',
  ],
  [/^drop trigger .* ▸ on /, "Omit ON and the table's name"],
  [/^create ▸ or replace (view|trigger) /, 'Omit OR REPLACE, and drop the old definition first'],
  [/^▸ set constraints /, 'To defer foreign keys, write `pragma defer_foreign_keys = on`'],
  [
    /^▸ merge /,
    'Instead of MERGE, write `insert into t (email, n) values (?, ?) on conflict (email) do update set n = excluded.n`',
  ],
  [/(▸ ~|▸ ! ~) /, "Instead of ~, write `name regexp '^A'`"],
  [/▸ # > /, "Instead of #>>, write `doc ->> '$.a.b'`"],
  [/(▸ interval|interval ▸) ' /, "Instead of an interval, write `datetime(at, '+1 day')`"],
  [/ extract \( \S+ ▸ from /, DATE_PARTS],
  [/ (▸ array \[|array ▸ \[|any \( ▸ select) /, JSON_ARRAY],
  [/ distinct ▸ on /, 'Instead of DISTINCT ON, filter on `row_number() over (partition by …)`'],
  [/ lateral \( ▸ select /, 'Instead of LATERAL, use a correlated subquery'],
  [/ grouping ▸ sets /, ROLLUP],
  [/▸ @ @ /, FULL_TEXT],
  [/^▸ (listen|notify) /, 'To be notified of changes, call liveQuery(db, sql)'],
  [/^(create|alter|drop) ▸ sequence | as ▸ identity |generated by default ▸ as /, SEQUENCE],
  [/^create ▸ (type \S+ as enum|domain) /, ENUM],
  [/^create trigger .* ▸ execute /, 'Write the statements of a trigger between `begin` and `end`'],
  [
    /^(create ▸|▸ refresh) materialized /,
    'Instead of a materialized view, write `create table m as select …`, and refresh it with DELETE and INSERT',
  ],
  [/^(create ▸ schema|▸ set search_path) /, SCHEMAS],
  [
    /^create table .* (partition ▸ by|▸ partition of|inherits ▸ \(|tablespace ▸)/,
    'There is no partitioning, inheritance or tablespace. Use an index, or separate tables under a `UNION ALL` view',
  ],
  [
    /^create (▸ |▸ or replace )(function|procedure) /,
    "Export JavaScript functions from the module in the 'functions' option",
  ],
  [
    /^create ▸ (extension|foreign|server) /,
    'There are no extensions. FTS5, R*Tree, JSON, math functions and vector search are built in',
  ],
  [
    /^▸ comment on /,
    'Write a comment inside the parentheses of CREATE TABLE, whose text is stored',
  ],
  [/^▸ \\ d/, CATALOG],
  [/^explain (analyze ▸|▸ \() /, 'Write `explain query plan select …`'],
]

/** Errors later in a text get no hint, because the text before them is tokenized in one step. */
const OFFSET_MAX = 100_000
/** The number of tokens that a pattern may need after the one that SQLite reports. */
const TOKENS_AFTER = 5

/**
 * Returns what to write instead, if the error is caused by a construct of PostgreSQL.
 *
 * @param offset the index in `sql` of the token that SQLite reports
 */
export function postgresHint(message: string, sql?: string, offset?: number): string | undefined {
  const [, name] =
    /^(?:no such (?:function|table)|unknown function): (?:main\.)?([\w.]+)(?:\(\))?$/.exec(
      message,
    ) ?? []
  if (name && /^(information_schema|pg_catalog)\./i.test(name)) return CATALOG
  if (name && /^public\./i.test(name)) return SCHEMAS
  const isCall =
    !message.startsWith('no such table') || /^(unnest|generate_series)$/i.test(name ?? '')
  if (name) return isCall ? find(FUNCTIONS, name) : undefined
  const [, type] = /^unknown datatype for .*: "(.*)"$/.exec(message) ?? []
  if (type) return find(TYPES, type)
  const isAtToken =
    /: syntax error$|^unrecognized token: |^no such column: (interval|array)$/i.test(message)
  if (!isAtToken || sql === undefined || offset === undefined || offset > OFFSET_MAX)
    return undefined
  const words = outline(sql, offset)
  // A default that calls a function needs parentheses, so SQLite does not get to look the name up.
  const [, called] = / default (\w+) ▸ \( /.exec(words) ?? []
  return called ? find(FUNCTIONS, called) : find(SYNTAX, words)
}

function find(hints: Hints, text: string): string | undefined {
  const lower = text.toLowerCase()
  return hints.find(([pattern]) => pattern.test(lower))?.[1]
}

/**
 * Returns the tokens of the statement at `offset`, each followed by a space, without comments. A
 * quoted token is reduced to its opening quote.
 */
function outline(sql: string, offset: number): string {
  let words: string[] = []
  let after = 0
  for (const { kind, text, start } of tokenize(sql)) {
    if (kind === 'blank') continue
    if (start < offset && text === ';') {
      words = []
      continue
    }
    if (start >= offset && after++ === 0) words.push('▸')
    words.push(
      /^['"`[]/.test(text) ? text[0]! : text.slice(0, 64).toLowerCase().replaceAll('▸', '_'),
    )
    if (after > TOKENS_AFTER) break
  }
  return `${words.join(' ')} `
}

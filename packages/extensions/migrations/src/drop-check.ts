// Statements that follow the existing tables and columns through a migration, within its batch, and
// fail if it has dropped or rebuilt one. Their notes are in a temporary table, so a ROLLBACK in the
// migration also undoes the notes of what it undoes.

import { parseScript } from '@quorumlite/client/internal'
import { firstTokens, firstWord, foldName, quoteText, unquoteName } from '@quorumlite/wire'

const NOTES = 'quorumlite_former_tables'

/** Leaves out the tables that SQLite and the node can create and drop during any statement. */
const IS_TABLE = "s.type = 'table' and s.name not like 'sqlite\\_%' escape '\\'"
/** The columns of the `sqlite_schema` row `s`. Those of a virtual table cannot change. */
const COLUMNS = `iif(s.rootpage = 0, '[]',
  (select json_group_array(c.name order by c.cid) from temp.pragma_table_xinfo(s.name, 'main') c))`

/**
 * A table is identified by the rowid of its schema row, which ALTER TABLE keeps. `sql` and `columns`
 * are its latest known definition.
 *
 * @param freedNames names that count as those of existing tables, although they are free
 */
export function startDropCheck(freedNames: readonly string[]): string {
  return `create table temp.${NOTES} (
    id integer primary key, name, sql, former_columns, columns, loss) without rowid;
  insert into temp.${NOTES} select s.rowid, s.name, s.sql, ${COLUMNS}, ${COLUMNS}, null
    from main.sqlite_schema s where ${IS_TABLE};
  insert into temp.${NOTES} select -1 - key, value, null, '[]', '[]', null
    from temp.json_each(${quoteText(JSON.stringify(freedNames))})
    where value collate nocase not in (select name from main.sqlite_schema)`
}

/**
 * Notes what the last statement has dropped. It cannot wait until the end, because the next table
 * may get the same rowid. Columns are only added at the end, so the former ones remain the first.
 */
const NOTE_DROPS = `update temp.${NOTES} as t set sql = n.sql, columns = n.columns, loss = case
    when n.sql is null then 'table ' || t.name
    when json_array_length(n.columns) < json_array_length(t.columns) then (
      select 'column ' || t.name || '.' || (t.former_columns ->> c.key) from temp.json_each(t.columns) c
      where c.value not in (select value from temp.json_each(n.columns))) end
  from (select o.id, s.sql, ${COLUMNS} as columns
    from temp.${NOTES} o left join main.sqlite_schema s on s.rowid = o.id and ${IS_TABLE}
    where o.loss is null and o.sql is not s.sql) n
  where n.id = t.id`

/**
 * Violates a constraint whose message names the first loss, such as `column users.phone`. Renaming
 * something and giving its name to another table or column is a rebuild, even without a drop.
 */
export const END_DROP_CHECK: string = `${NOTE_DROPS};
  update temp.${NOTES} as t set loss = coalesce(
    (select 'table ' || t.name from main.sqlite_schema s
      where s.type = 'table' and s.name = t.name collate nocase and s.rowid <> t.id),
    (select 'column ' || t.name || '.' || former.value
      from temp.json_each(t.former_columns) former, temp.json_each(t.columns) c
      where c.value = former.value collate nocase and c.key <> former.key))
    where loss is null and (columns <> former_columns
      or name is not (select s.name from main.sqlite_schema s where s.rowid = t.id));
  create temp trigger quorumlite_report_loss before delete on ${NOTES}
    begin select raise(abort, old.loss); end;
  delete from temp.${NOTES} where loss is not null;
  drop table temp.${NOTES}`

/** Whether a script has a statement that can remove or rename a table or a column. */
export function mayDrop(script: string): boolean {
  return parseScript(script).some(({ sql }) => isDropOrAlter(sql))
}

/** Returns a script that takes notes after each such statement. */
export function notingDrops(script: string): string {
  if (!mayDrop(script)) return script
  const statements = parseScript(script).map(({ sql }) => sql)
  return statements.flatMap((sql) => (isDropOrAlter(sql) ? [sql, NOTE_DROPS] : [sql])).join('\n;')
}

/** The tables that a script renames, by their old names. */
export function renamedTables(script: string): string[] {
  return parseScript(script).flatMap(({ sql }) => {
    const words = firstWord(sql) === 'alter' ? firstTokens(sql, 7).map(({ text }) => text) : []
    const at = words[3] === '.' ? 4 : 2
    return foldName(words.slice(at + 1, at + 3).join(' ')) === 'rename to'
      ? unquoteName(words[at]!)
      : []
  })
}

function isDropOrAlter(sql: string): boolean {
  return /^(drop|alter)$/.test(firstWord(sql))
}

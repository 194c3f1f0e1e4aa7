// Random writes through views and triggers, and what plain SQLite makes of them if the statement's
// conflict clause applies only to its own table.

import { DatabaseSync } from 'node:sqlite'
import { randomInteger, type SeededRandom } from '@quorumlite/runtime'

export const TABLES = ['people', 'purchases', 'history', 'latest', 'seen', 'tags', 'labels']

/** `onConflict` applies to the constraints of `tags`, the only table that the principal can write. */
export function tablesSql(onConflict = 'abort'): string {
  return `
    create table people (id integer primary key, email text not null unique, country, secret);
    create table purchases (person references people on delete cascade on update cascade, secret);
    create table history (entry text not null check (entry <> 'e1'), secret);
    create table latest (kind unique, entry);
    create table seen (entry unique, times default 1);
    create table tags (id integer primary key on conflict ${onConflict},
      name text not null on conflict ${onConflict} unique on conflict ${onConflict});
    create table labels (tag references tags on delete cascade on update cascade, secret);`
}

export const DEFINITIONS = `
  create view french as select id, email from people where (select country = 'FR');
  create trigger add_french instead of insert on french begin
    insert into people values (new.id, new.email, 'FR', 0); end;
  create trigger edit_french instead of update on french begin
    update people set id = new.id, email = new.email where id = old.id; end;
  create trigger remove_french instead of delete on french begin
    delete from people where id = old.id; end;
  create view outer_french as select id, email from french;
  create trigger add_outer instead of insert on outer_french begin
    insert into french values (new.id, new.email); end;
  create trigger edit_outer instead of update on outer_french begin
    update french set id = new.id, email = new.email where id = old.id; end;
  create trigger remove_outer instead of delete on outer_french begin
    delete from french where id = old.id; end;
  create trigger person_edited after update on people begin
    insert into history values (new.email, old.secret); end;
  create trigger tag_added after insert on tags begin
    insert into history values (new.name, 0); insert or ignore into seen (entry) values (new.name); end;
  create trigger tag_edited after update on tags begin
    insert into history values (new.name, 1); insert or ignore into seen (entry) values (new.name); end;
  create trigger tag_removed before delete on tags begin
    select raise(abort, 'permanent') where old.id = 1; insert into history values ('removed', old.id); end;
  create trigger label_removed after delete on labels begin
    insert into history values ('label', old.secret); end;
  create trigger recorded after insert on history begin
    insert or replace into latest values ('entry', new.entry); end;`

/** The unique values are the same in all databases, because constraints are a documented channel. */
export function rowsSql(hidden: SeededRandom): string {
  const secret = () => randomInteger(hidden, 0, 1e9)
  const rows = [1, 2, 3, 4, 5, 6].map(
    (i) => `insert into people values (${i}, 'e${i}', '${i % 2 ? 'FR' : secret()}', ${secret()});
      insert into purchases values (${i}, ${secret()});
      insert into tags values (${i}, 'e${i + 1}'); insert into labels values (${i}, ${secret()});`,
  )
  return rows.join('\n')
}

export interface Write {
  readonly sql: string
  /** The conflict clause for the constraints of `tags`. */
  readonly onConflict?: string
  /** Returns a statement without a conflict clause that must have the same effect. */
  plain(db: DatabaseSync): string
}

export function randomWrite(random: SeededRandom): Write {
  const pick = <T>(items: readonly T[]) => items[randomInteger(random, 0, items.length - 1)]!
  const id = () => randomInteger(random, 1, 9)
  const text = () => pick([`'e${id()}'`, `'e${id()}'`, `'e${id()}'`, "'e1'", `'x${id()}'`, 'null'])
  const clause = pick(['', 'replace', 'replace', 'ignore', 'ignore', 'fail', 'rollback', 'abort'])
  const write = (verb: string, rest: string): Write => ({
    sql: `${verb} ${clause && `or ${clause}`} ${rest}`,
    ...(clause && { onConflict: clause }),
    plain: () => `${verb} ${rest}`,
  })
  const view = pick(['french', 'outer_french'])
  const returning = pick(['', 'returning *'])
  const condition = pick([`id = ${id()}`, `id > ${id()}`, `email >= ${text()}`])
  // This fails on a hidden row, which the principal's expressions must never see.
  const probe = pick(['', "and json(iif(email = 'e2', '{', 1))"])
  const [tag, name] = [id(), text()]
  return pick<() => Write>([
    () => write('insert', `into ${view} values (${id()}, ${text()}) ${returning}`),
    () => write('insert', `into ${view} values (${id()}, ${text()}), (${id()}, ${text()})`),
    () =>
      write('insert', `into ${view} select id + 1, email || 'x' from french order by id limit 2`),
    () => {
      const rest = `${view} set ${pick([`email = ${text()}`, `id = ${id()}`])} where ${condition}`
      return { ...write('update', `${rest} ${probe} ${returning}`), plain: () => `update ${rest}` }
    },
    () => write('update', `${view} set email = name from tags where tags.id = ${view}.id`),
    () => {
      const sql = `delete from ${view} where id = ${tag}`
      return { sql: `${sql} ${probe} ${returning}`, plain: () => sql }
    },
    () => write('insert', `into tags values (${tag}, ${name}) ${returning}`),
    () => write('update', `tags set ${pick([`name = ${name}`, `id = ${id()}`])} where id = ${tag}`),
    () => ({
      sql: `insert into tags values (${tag}, ${name}) on conflict (id) do update set name = excluded.name`,
      plain: (db) =>
        db.prepare('select 1 from tags where id = ?').get(tag)
          ? `update tags set name = ${name} where id = ${tag}`
          : `insert into tags values (${tag}, ${name})`,
    }),
  ])()
}

export type Contents = Record<string, unknown[][]>

/** Keeps the rows in plain SQLite, where the conflict clause of a constraint reaches no trigger. */
export class Reference {
  contents: Contents

  constructor(rows: string) {
    using db = new DatabaseSync(':memory:')
    db.exec(tablesSql() + rows)
    this.contents = contentsOf(db)
  }

  /** Returns whether the write has succeeded. */
  apply(write: Write): boolean {
    using db = new DatabaseSync(':memory:')
    db.exec(tablesSql(write.onConflict))
    for (const [table, rows] of Object.entries(this.contents)) {
      for (const row of rows)
        db.prepare(`insert into ${table} values (${row.map(() => '?').join()})`).run(...(row as []))
    }
    // With this setting, REPLACE fires delete triggers.
    db.exec(`${DEFINITIONS} pragma recursive_triggers = on`)
    try {
      db.exec(write.plain(db))
      return true
    } catch (error) {
      if (((error as { errcode: number }).errcode & 0xff) !== SQLITE_CONSTRAINT) throw error
      return false
    } finally {
      this.contents = contentsOf(db)
    }
  }
}

const SQLITE_CONSTRAINT = 19

export function contentsSql(table: string): string {
  return `select * from ${table} order by 1, 2`
}

function contentsOf(db: DatabaseSync): Contents {
  const rowsOf = (table: string) =>
    db
      .prepare(contentsSql(table))
      .all()
      .map((row) => Object.values(row))
  return Object.fromEntries(TABLES.map((table) => [table, rowsOf(table)]))
}

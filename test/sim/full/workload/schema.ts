// The database that the clients write to, and its content as text.

import type { SqlValue } from '@quorumlite/wire'

export const LEDGER = 'ledger'
export const ACCOUNTS = 5
export const BALANCE = 100
/** Of registers, and of lists. */
export const KEYS = 4
export const JOURNAL = 'insert into journal (number) values (?)'

export const SCHEMA: readonly string[] = [
  // Hidden rowids are assigned in commit order. The keys of `ticket` are not, if they are reserved.
  'create table journal (number integer not null)',
  'create table ticket (id integer primary key autoincrement, number integer not null)',
  'create table register (key integer primary key, value integer not null)',
  'create table item (list integer not null, value integer not null)',
  'create index item_of_list on item (list)',
  'create table account (id integer primary key, balance integer not null)',
  'create table counter (n integer not null)',
  'create table bulk (slot integer primary key, content blob)',
  'create table claim (slot integer primary key, number integer not null)',
  `create trigger taken before insert on claim when exists (select 1 from claim where slot = new.slot) begin
     select raise(abort, 'held by ' || (select number from claim where slot = new.slot) || '.');
   end`,
  // Inserts into these report no rowid, so they have the same outcome when a transaction runs again.
  'create view new_entry as select number from journal',
  'create trigger add_entry instead of insert on new_entry begin insert into journal (number) values (new.number); end',
  'create view new_item as select list, value from item',
  'create trigger add_item instead of insert on new_item begin insert into item (list, value) values (new.list, new.value); end',
  // Content that no check reads.
  'create table noise (id integer primary key, content)',
  ...Array.from({ length: ACCOUNTS }, (_, i) => `insert into account values (${i}, ${BALANCE})`),
  'insert into counter values (0)',
]

/** The tables that are compared. */
export const TABLES = [
  'journal',
  'ticket',
  'register',
  'item',
  'account',
  'counter',
  'bulk',
  'claim',
] as const

export function dumpOf(table: string): string {
  return `select rowid as place, * from ${table} order by rowid`
}

export function formatRows(table: string, rows: readonly (readonly SqlValue[])[]): string {
  const short = (_key: string, value: unknown): unknown =>
    value instanceof Uint8Array ? `${value.length} times ${value[0]}` : value
  return `${table}: ${JSON.stringify(rows, short)}`
}

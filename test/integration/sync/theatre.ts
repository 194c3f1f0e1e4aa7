// The application of most tests of sync: users pay for seats.

import { defineMutations, type MutationTransaction, type SqlValue } from '@quorumlite/sync'

export const THEATRE = {
  schema: `
    create table wallet (owner text primary key, balance integer not null check (balance >= 0));
    create table booking (id text primary key, seat integer not null unique, owner text not null references wallet on delete cascade);
    create table sales (count integer not null);
    create trigger count_sale after insert on booking begin update sales set count = count + 1; end;
    insert into wallet values ('ann', 100), ('bob', 100);
    insert into sales values (0)`,
  tables: ['wallet', 'booking', 'sales'],
  mutations: defineMutations({
    async book(tx, { seat, price = 10 }: { seat: number; price?: number }, { user }) {
      await tx.execute('insert into booking values (?, ?, ?)', [`${user}-${seat}`, seat, user])
      await tx.execute('update wallet set balance = balance - ? where owner = ?', [price, user])
    },
    async cancel(tx, { seat }: { seat: number }, { user, reject }) {
      const sql = 'delete from booking where seat = ? and owner = ?'
      if ((await tx.execute(sql, [seat, user])).changes === 0) reject(`${seat} is not your seat`)
    },
    /** No application should have this mutation. */
    sql: (tx: MutationTransaction, [sql, ...params]: [string, ...SqlValue[]]) =>
      tx.execute(sql, params),
  }),
}

export const SEATS = 'select seat, owner from booking order by seat'

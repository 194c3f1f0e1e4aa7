// The long writes of the `online` suite. They run in this order, and any of them can be left out.

import { SEARCH_TRIGGERS, TICKET_INDEXES, ticketColumns } from './tickets.ts'

export interface Operation {
  readonly name: string
  /** For the CSV import, both systems use their own loader instead. */
  readonly quorumlite: { readonly execute: string } | { readonly migrate: string } | 'csv'
  /** Each string is a transaction of its own. `$1` repeats it for each batch of ids: see `BATCH`. */
  readonly postgres: readonly string[] | 'csv'
  /** What PostgreSQL gives up to let other writes continue. */
  readonly postgresCaveat?: string
}

export const BATCH_ROWS = 1_000
const BATCH = `id >= $1 AND id < $1 + ${BATCH_ROWS}`
const IN_BATCHES = 'in batches, so not atomic'

export function operationsFor(rows: number): Operation[] {
  const isOld = `id <= ${Math.ceil(rows / 4)}`
  return [
    {
      name: 'rebuild',
      quorumlite: {
        migrate: `PRAGMA foreign_keys = OFF;
          CREATE TABLE new_ticket (${ticketColumns('REAL')});
          INSERT INTO new_ticket SELECT id, customer, status, subject, updated, priority, score, old_code FROM ticket;
          DROP TABLE ticket;
          ALTER TABLE new_ticket RENAME TO ticket;
          ${TICKET_INDEXES}; ${SEARCH_TRIGGERS}`,
      },
      // ALTER COLUMN ... TYPE would lock the table while it rewrites it.
      postgres: [
        `ALTER TABLE ticket ADD COLUMN new_score double precision;
          CREATE FUNCTION copy_score() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.new_score := NEW.score; RETURN NEW; END';
          CREATE TRIGGER copy_score BEFORE INSERT OR UPDATE ON ticket FOR EACH ROW EXECUTE FUNCTION copy_score()`,
        `UPDATE ticket SET new_score = score WHERE ${BATCH}`,
        `DROP TRIGGER copy_score ON ticket;
          ALTER TABLE ticket DROP COLUMN score;
          ALTER TABLE ticket RENAME COLUMN new_score TO score;
          ALTER TABLE ticket ALTER COLUMN score SET DEFAULT 0`,
      ],
      postgresCaveat: 'a new column, a trigger and batches',
    },
    {
      name: 'CREATE INDEX',
      quorumlite: { execute: 'CREATE INDEX ticket_status ON ticket (status, customer)' },
      postgres: ['CREATE INDEX CONCURRENTLY ticket_status ON ticket (status, customer)'],
    },
    {
      name: 'ADD COLUMN',
      quorumlite: { migrate: `ALTER TABLE ticket ADD COLUMN channel TEXT NOT NULL DEFAULT 'mail'` },
      postgres: [`ALTER TABLE ticket ADD COLUMN channel TEXT NOT NULL DEFAULT 'mail'`],
    },
    {
      name: 'DROP COLUMN',
      quorumlite: { execute: 'ALTER TABLE ticket DROP COLUMN old_code' },
      postgres: ['ALTER TABLE ticket DROP COLUMN old_code'],
      postgresCaveat: 'the values stay in the rows',
    },
    {
      name: 'constraint check',
      quorumlite: { execute: 'ALTER TABLE ticket ADD CONSTRAINT valid CHECK (priority >= 0)' },
      postgres: [
        'ALTER TABLE ticket ADD CONSTRAINT valid CHECK (priority >= 0) NOT VALID',
        'ALTER TABLE ticket VALIDATE CONSTRAINT valid',
      ],
    },
    {
      name: 'UPDATE',
      quorumlite: { execute: 'UPDATE ticket SET priority = priority + 1' },
      postgres: [`UPDATE ticket SET priority = priority + 1 WHERE ${BATCH}`],
      postgresCaveat: IN_BATCHES,
    },
    {
      name: 'DELETE',
      quorumlite: { execute: `DELETE FROM ticket WHERE ${isOld}` },
      postgres: [`DELETE FROM ticket WHERE ${isOld} AND ${BATCH}`],
      postgresCaveat: IN_BATCHES,
    },
    { name: 'ANALYZE', quorumlite: { execute: 'ANALYZE' }, postgres: ['ANALYZE'] },
    {
      name: 'VACUUM',
      quorumlite: { execute: 'VACUUM' },
      postgres: ['VACUUM'],
      postgresCaveat: 'the files are not rewritten',
    },
    { name: 'CSV import', quorumlite: 'csv', postgres: 'csv' },
    {
      name: 'DROP TABLE',
      quorumlite: { execute: 'DROP TABLE comment' },
      postgres: ['DROP TABLE comment'],
    },
  ]
}

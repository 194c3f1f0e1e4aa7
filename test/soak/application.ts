// The application that the soak runs: its tables, and the work that its service and its clients share.
// Every row is deleted soon after it was checked, so its data does not grow.

import { defineMutations, type MutationFunction } from '@quorumlite/sync'
import { type Database, sql } from 'quorumlite'
import { OUTBOX_SCHEMA } from 'quorumlite/changes'
import type { ListStep } from '../checkers/list-append.ts'

/** The feed and the archive keep their history for this long, so that they level off. */
export const KEEP_MS = 5 * 60_000

/** `arrival` gets a row for each job, event, message and mutation. It has no key, so a double shows. */
export const MAIN_SCHEMA: string = `${OUTBOX_SCHEMA}
  create table item (epoch integer not null, list integer not null, value integer not null);
  create index by_list on item (epoch, list);
  create table job (id integer not null);
  create table event (id integer not null);
  create table arrival (id integer not null);
  create table feed_cursor (cursor text);
  create table counter (n integer not null);
  create table document (id integer primary key, body blob not null);
  insert into counter values (0);
  with recursive n (i) as (select 1 union all select i + 1 from n where i < 10000)
    insert into document select i, randomblob(1000) from n`
export const DOCUMENTS = 10_000

export const TENANT_SCHEMA: string = `${OUTBOX_SCHEMA}
  create table arrival (id integer not null);
  create table counter (n integer not null);
  insert into counter values (0)`

export const COUNTER = 'select n from counter'

export const mutations: { count: MutationFunction<number> } = defineMutations({
  async count(tx, id: number, { side }) {
    await tx.execute('update counter set n = n + 1')
    if (side === 'server') await tx.execute('insert into arrival values (?)', [id])
  },
})

export interface ListRequest {
  readonly epoch: number
  readonly steps: readonly ListStep[]
  /** A comment that makes the SQL texts new ones. */
  readonly tag: string
}

export function statementOf(
  { epoch, tag }: ListRequest,
  step: ListStep,
): { sql: string; params: number[] } {
  return step.kind === 'append'
    ? { sql: `insert into item values (?, ?, ?)${tag}`, params: [epoch, step.key, step.value] }
    : {
        sql: `select value from item where epoch = ? and list = ? order by rowid${tag}`,
        params: [epoch, step.key],
      }
}

/** Runs the steps as one transaction, and resolves with them and what they have read. */
export async function runSteps(db: Database, request: ListRequest): Promise<ListStep[]> {
  const runAll = async (target: Pick<Database, 'query' | 'execute'>): Promise<ListStep[]> => {
    const done: ListStep[] = []
    for (const step of request.steps) {
      const { sql: text, params } = statementOf(request, step)
      if (step.kind === 'append') await target.execute(text, params)
      const rows = step.kind === 'read' && (await target.query<{ value: number }>(text, params))
      done.push(rows ? { kind: 'read', key: step.key, values: rows.map((it) => it.value) } : step)
    }
    return done
  }
  return request.steps.length === 1 ? runAll(db) : db.transaction(runAll)
}

/** Takes the oldest job, and does it in the same transaction. Resolves with whether there was one. */
export function doNextJob(db: Database): Promise<boolean> {
  return db.transaction(async (tx) => {
    const [job] = await tx.query<{ rowid: number; id: number }>('select rowid, id from job limit 1')
    if (!job) return false
    await tx.execute(sql`delete from job where rowid = ${job.rowid}`)
    await tx.execute(sql`insert into arrival values (${job.id})`)
    await tx.execute(
      sql`update document set body = randomblob(1000) where id = ${1 + ((job.id * 7919) % DOCUMENTS)}`,
    )
    return true
  })
}

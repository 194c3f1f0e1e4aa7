// A query whose order of rows shows the statistics with which it was planned.

export const NUMBERS = 'with n (i) as (select 1 union all select i + 1 from n where i < 200)'

/** Its statistics are outdated, and favour `by_owner`. New ones, or none, favour `by_project`. */
export const TASKS: string = `
  create table task (id integer primary key, owner, project, title, due);
  create index by_owner on task (owner, due);
  create index by_project on task (project, title);
  ${NUMBERS} insert into task select i, i % 50, 1, i, -i from n;
  analyze;
  update task set project = owner, owner = 1`

export const TASKS_OF = 'select * from task where owner = 1 and project = 1'
export const BY_PROJECT: readonly number[] = [1, 51, 101, 151]
export const BY_OWNER: readonly number[] = BY_PROJECT.toReversed()

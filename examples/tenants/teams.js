// The data of the service. `main` has the accounts, and each team has a database of its own.

import { migrate, migrateAll } from 'quorumlite'
import { enableChanges, liveQuery } from 'quorumlite/changes'

const TEMPLATE = 'template'
const PREFIX = 'team-'

export const isTeam = (database) => database.startsWith(PREFIX)
export const teamOf = (database) => database.slice(PREFIX.length)

/** All processes do this at each start. Each migration is applied by one of them. */
export async function prepareDatabases(client) {
  await migrate(client, new URL('./migrations/global', import.meta.url))
  await client.createDatabase(TEMPLATE, { ifNotExists: true })
  await enableChanges(client.database(TEMPLATE))
  const { failed } = await migrateAll(client, new URL('./migrations/team', import.meta.url), {
    databases: (name) => name === TEMPLATE || isTeam(name),
  })
  // One team whose data does not fit a migration must not keep the service from starting.
  for (const { database, error } of failed) console.error(`${database}: ${error.message}`)
}

/**
 * Returns false if another team has the address. No transaction spans two databases, so each step
 * can be repeated, and the account comes last: it never names a database that does not exist.
 */
export async function signUp(client, { email, name, team }) {
  const [known] = await client.query('select team from account where email = ?', [email])
  if (known) return known.team === team
  await client.copyDatabase(TEMPLATE, PREFIX + team, { ifNotExists: true })
  const { rows } = await client.execute(
    'insert into account values (?, ?, ?) on conflict do update set team = team returning team',
    [email, name, team],
  )
  return rows[0].team === team
}

/** The database of the team of an account, or undefined. */
export async function databaseOf(client, email) {
  const [account] = await client.query('select team from account where email = ?', [email])
  return account && client.database(PREFIX + account.team)
}

/** The caller chooses the id, so it can repeat the request. */
export function saveTask(db, { id, title, owner, done }) {
  return db.execute(
    'insert into task values (?, ?, ?, ?) on conflict do update set title = excluded.title, done = excluded.done',
    [id, title, owner, Number(done)],
  )
}

/** The tasks with the names of their owners, now and after each change by any process. */
export function watchTasks(db) {
  return liveQuery(
    db,
    `select task.id, task.title, task.done, account.name as owner
      from task left join global.account on account.email = task.owner order by task.rowid`,
    [],
    { attach: { global: 'main' } },
  )
}

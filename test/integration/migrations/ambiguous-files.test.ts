// `migrate` runs what a file's own tool would run, or refuses the file by name.

import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { type MigrateOptions, migrate } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, test } from 'vitest'

const node = await createTestDatabase()
const directory = makeDirectory('ambiguous-files')
let databases = 0

afterAll(async () => {
  await node.close()
  removeDirectory(directory)
})

const step = (n: number) => `insert into log values (${n});`
const [ONE, TWO, UNDO] = [step(1), step(2), 'delete from log;']

async function start(script = '') {
  const db = node.client.database(`test-${databases++}`)
  await node.client.createDatabase(db.name)
  await db.execute(`create table log (n); ${script}`)
  const column = async (query: string) => (await db.query(query, [], { values: true })).flat()
  function run(files: Record<string, string>, options: MigrateOptions = {}) {
    const root = makeDirectory('migrations', directory)
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, name)), { recursive: true })
      writeFileSync(join(root, name), text)
    }
    return migrate(db, root, script ? options : { baseline: 'none', ...options })
  }
  async function expectRefusal(files: Record<string, string>, message: string) {
    const before = await column('select n from log')
    await expect(run(files)).rejects.toMatchObject({
      code: 'INVALID_MIGRATIONS',
      message: expect.stringContaining(message),
    })
    expect(await column('select n from log')).toEqual(before)
  }
  return { db, run, expectRefusal, column, log: () => column('select n from log') }
}

const untouched = await start()

test.each([
  '-- Migration Down',
  '-- rollback',
  '--ROLL BACK',
  '-- DOWN: take it away',
  '-- migrate: down',
  '/* Down */',
  '/*\n * Rollback script\n */',
  '-- ===== Downgrade (v2 -> v1) =====',
  '-- rambler down',
  '-- db-tool: DOWN',
  '-- #sqitch revert',
  '-- @undo',
  '-- name: MigrateDown',
  '-- To revert this migration, run the following',
  '-- Remove the rows (rollback)',
])('the statements after %j are refused', (marker) =>
  untouched.expectRefusal(
    { '1_a.sql': ONE, '2_b.sql': `${TWO}\n${marker}\n${UNDO}` },
    '2_b.sql is refused at line 2',
  ),
)

test.each([
  [`-- upgrade\n${ONE}\n-- rollback\n${TWO}`, 3],
  [`-- UP: add\n${ONE}\n-- DOWN: remove\n${TWO}`, 3],
  [`-- Down\n${TWO}\n-- Up\n${ONE}`, 1],
  [`-- Down\n${UNDO}`, 1],
  [`-- Up\n${ONE}\n-- Down\n${UNDO}\n-- Up\n${TWO}`, 5],
  [`-- +goose Up\n${ONE} -- +goose Down\n${UNDO}`, 2],
  [`${UNDO}\n-- +migrate Up\n${ONE}\n-- +migrate Down`, 1],
  [`${UNDO}\n-- +migrate Up\n${ONE}`, 1],
  [`-- migrate:down\n${UNDO}\n-- migrate: up\n${ONE}`, 3],
  [`-- migrate:up\n-- migrate:down\n${ONE}`, 3],
  [`-- first\r${ONE}\r`, 1],
  [`${ONE}\n/* second\n${TWO}`, 2],
  [`\0${ONE}`, 1],
  [`-- pulled\n/*\n${ONE}\n--> statement-breakpoint\n${TWO}\n*/`, 2],
  [`${ONE}--> statement-breakpoint ${TWO}`, 1],
  [`--liquibase formatted sql\n--changeset a:1 context:test\n${ONE}`, 2],
  [`--liquibase formatted sql\n--changeset Ada King:1 context:test\n${ONE}`, 2],
  [`--liquibaseformatted\n--changeset "a:b":1 dbms:h2\n${ONE}`, 2],
  [`--liquibase formatted sql\n${UNDO}\n--changeset a:1\n${ONE}`, 2],
  [`-- +other ENVSUB ON\n${ONE}`, 1],
  [`-- other:delimiter //\n${ONE}`, 1],
  [`-- vote up\n${ONE}\n-- vote down\ndrop view if exists down_votes;`, 3],
  [`-- tool up begin\n${ONE}\n-- tool down begin\n${UNDO}`, 3],
  [`${ONE}\n-- state:down\n${TWO}`, 2],
  [`-- thumbs up\n${ONE}\n-- thumbs down\n${TWO}`, 3],
  [`${ONE}\n-- scale up\n${TWO}\n-- scale down\n${UNDO}`, 4],
])('%j is refused at line %i', (text, line) =>
  untouched.expectRefusal({ '1.sql': text }, `1.sql is refused at line ${line}`),
)

test.each([
  `-- Migration Up\n${ONE}${TWO}\n-- Migration Down\n${UNDO}`,
  `\ufeff/* Up */\r\n${ONE}${TWO}\r\n/* Down */\r\n${UNDO}`,
  `-- Up\n${ONE}insert into log values (2)\n-- Down\n${UNDO}`,
  `-- +migrate Down\n${UNDO}\n-- +migrate Up\n${ONE}${TWO}`,
  `-- +goose Up\n-- Up\n${ONE}\n-- Down\n${TWO}\n-- +goose Down\n${UNDO}`,
  `-- Rollback:\n--   delete from log\n${UNDO}${ONE}${TWO}`,
  `begin; ${ONE}${TWO}\n-- Rollback:\n--   delete from log\ncommit;`,
  `${ONE}\n-- For backward compatibility\ndrop view if exists old; ${TWO}`,
  `${ONE}\n-- Down votes come next\n${TWO}`,
  `create table vote (\n-- up\na,\n-- down\nb);${ONE}${TWO}`,
  `--liquibase formatted sql\n--changeset a:1\n${ONE}\n--rollback empty\n--changeset a:2\n${TWO}`,
  `${ONE}${TWO} select '\${text}';`,
  `--liquibase formatted sql\n--changeset a:1\ninsert into log values (1)\n--changeset a b:2\n${TWO}`,
  `create table host (\n-- state:up\na,\n-- state:down\nb);${ONE}${TWO}`,
  `-- add the thumbs up count\n${ONE}\n-- add the thumbs down count\n${TWO}`,
  `${ONE}${TWO}\n-- +other Down\n${UNDO}`,
  `-- clean up\n${UNDO}${ONE}\n-- count down\n${TWO}`,
  `-- +other Up\n${ONE}insert into log values (2)\n-- +other StatementEnd\nselect 1;\n-- +other Down\n${TWO}`,
])('%j runs as its author meant', async (text) => {
  const { run, log } = await start()
  await run({ '1.sql': text })
  expect(await log()).toEqual([1, 2])
})

describe.each(['rambler', 'db-tool', 'Migrator2', 'my tool', 'deploy', 'größe'])(
  'after %j',
  (name) => {
    test.each([
      '-- NAME up',
      '--NAME:up',
      '-- +NAME Up',
      '-- @NAME.UP',
      '/* NAME up */',
      '-- ==== NAME: up ====',
      '-- NAME up transaction:false',
      '-- NAMEUp',
    ])('a marker like %j keeps the down section from running', async (form) => {
      const toDown = { up: 'down', Up: 'Down', UP: 'DOWN' } as Record<string, string>
      const up = form.replace('NAME', name)
      const down = form.replace(/up/i, (it) => toDown[it]!).replace('NAME', name)
      const { run, log } = await start()
      const files = {
        '1.sql': `${up}\n${ONE}\n${down}\n${UNDO}`,
        '2.sql': `${down}\n${UNDO}\n${up}\n${TWO}`,
      }
      const isDirective = /^(--NAME:|-- \+)/.test(form) && !name.includes(' ')
      if (!isDirective) await untouched.expectRefusal(files, 'cannot tell')
      const skips = ['skip-ambiguous'] as const
      await run(files, isDirective ? {} : { overrides: { '1.sql': skips, '2.sql': skips } })
      expect(await log()).toEqual([1, 2])
    })
  },
)

test.each([
  [
    '1.sql',
    `-- round up\n${ONE}\n-- round down\n${UNDO}`,
    { 'skip-ambiguous': [1], 'run-all': [] },
  ],
  ['1.sql', `${ONE}\n-- rollback\n${TWO}`, { 'skip-ambiguous': [1], 'run-all': [1, 2] }],
  ['1.sql', `-- Down\n${ONE}\n-- Up\n${TWO}`, { 'skip-ambiguous': [2], 'run-all': [1, 2] }],
  ['1.sql', `-- a up\n${ONE}\n-- a down\n${TWO}`, { 'skip-ambiguous': [1], 'run-all': [1, 2] }],
  ['1.sql', `${ONE}\n-- +a Up\n${TWO}\n-- +a Down\n${UNDO}`, { 'skip-ambiguous': [2] }],
  ['1.sql', `-- +a ENVSUB ON\n-- +a Up\n${ONE}\n-- +a Down\n${UNDO}`, { 'ignore-directives': [1] }],
  ['V1__a.sql', "insert into log values ('${a}')", { 'ignore-directives': ['${a}'] }],
  ['1_rollback.sql', ONE, { 'run-all': [1] }],
])('the refusal of %s with %j shows the overrides that settle it', async (name, text, outcomes) => {
  const { hint } = await untouched.run({ [name]: text }).catch((it) => it)
  const logs: Record<string, unknown> = {}
  for (const [, overrides, flag] of hint.matchAll(/`overrides: (.*?)` \(--override .*?=(.*?)\)/g)) {
    const { run, log } = await start()
    await run({ [name]: text }, { overrides: JSON.parse(overrides) })
    logs[flag] = await log()
  }
  expect(logs).toEqual(outcomes)
})

describe('Atlas', () => {
  test.each([
    ['-- atlas:checkpoint\n\n', [2]],
    ['-- a remark\r\n-- atlas:checkpoint v1\r\n\r\n', [2]],
    ['-- atlas:checkpoint\n', [1, 2]],
    ['select 1;\n-- atlas:checkpoint\n\n', [1, 2]],
  ])('reads a checkpoint only from a detached header: %j', async (header, expected) => {
    const { run, log } = await start()
    await run({ '1.sql': ONE, '2.sql': header + TWO })
    expect(await log()).toEqual(expected)
  })

  test('orders its files as text, also for the version at which a history begins', async () => {
    const files = { '10_a.sql': ONE, '9_b.sql': TWO, 'atlas.sum': '' }
    const history = `${ONE} create table atlas_schema_revisions as select '10' as version, 1 as applied, 1 as total`
    for (const { run, log } of [await start(), await start(history)]) {
      await run(files)
      expect(await log()).toEqual([1, 2])
    }
  })
})

test('a Liquibase file whose changesets are not all applied is refused', async () => {
  const { expectRefusal } = await start(`create table DATABASECHANGELOG as
    select '1' as ID, 'a' as AUTHOR, '1.sql' as FILENAME, 'EXECUTED' as EXECTYPE`)
  const text = `--liquibase formatted sql\n--changeset a:1\n${ONE}\n--changeset a:2\n${TWO}`
  await expectRefusal({ '1.sql': text }, "but not 'a:2' of 1.sql")
})

test.each([
  '1_rollback.sql',
  '1_remove_users_down.sql',
  '1_UsersRollBack.sql',
  '1 users undo.sql',
  '2_users_down.sql',
  '2_rollback_users.sql',
  '999_revert.sql',
  'rollback/V2__users.sql',
  'R__rollback_all.sql',
  'callbacks/afterMigrate.sql',
])('the file %s is refused', (name) =>
  untouched.expectRefusal({ '1_users.sql': ONE, [name]: UNDO }, name),
)

test('a down file in an array is refused', async () => {
  const files = [
    { name: '1_a.up.sql', sql: ONE },
    { name: '1_a.down.sql', sql: UNDO },
  ]
  await expect(migrate(untouched.db, files, { baseline: 'none' })).rejects.toThrow('1_a.down.sql')
})

test.each([
  ['2_revert_user_names.sql', TWO],
  ['2_rollback.sql', `-- Up\n${TWO}`],
  ['2_users.undo.up.sql', TWO],
  ['2_rollback/up.sql', TWO],
  ['V2__rollback.sql', TWO],
])('the file %s runs', async (name, text) => {
  const { run, log } = await start()
  await run({ '1_users.sql': ONE, '1_users_downgrade.sql': UNDO, [name]: text })
  expect(await log()).toEqual([1, 2])
})

test('an ambiguous file that was applied earlier is no obstacle', async () => {
  const { db, run, log } = await start()
  const sql = `${ONE}\n-- rollback\n${UNDO}`
  await migrate(db, [{ name: '1_rollback.sql', sql }], { baseline: '1_rollback.sql' })
  await run({ '1_rollback.sql': sql, '2.sql': TWO })
  expect(await log()).toEqual([2])
})

test('one record of another tool does not stand for two files', async () => {
  const { expectRefusal } = await start('create table schema_migrations as select 1 as version')
  await expectRefusal({ '1_a.sql': ONE, '1_b.sql': TWO }, 'could be 1_a.sql or 1_b.sql')
})

describe('Flyway', () => {
  test.each(["'${mail}'", '${first-run}', 'a_${flyway:user}'])('%s is refused', (value) =>
    untouched.expectRefusal(
      { 'sub/V1__a.sql': `-- \${comment}\ninsert into log values (${value})` },
      'V1__a.sql is refused at line 2: the placeholder ${',
    ),
  )

  test('script configuration is honored or refused', async () => {
    const { run, expectRefusal, log } = await start()
    const files = { 'V1__a.sql': "insert into log values ('${a}')" }
    await expectRefusal({ ...files, 'V1__a.sql.conf': 'shouldExecute=false' }, 'shouldExecute')
    await run({ ...files, 'V1__a.sql.conf': 'placeholderReplacement=false\r\n' })
    expect(await log()).toEqual(['${a}'])
  })

  test('two files with one version are refused', () =>
    untouched.expectRefusal({ 'h2/V1__a.sql': ONE, 'sqlite/V1__a.sql': TWO }, 'same version'))

  test('a new database starts at the last baseline, and repeatables go by description', async () => {
    const { run, log } = await start()
    const files = { 'V1__a.sql': ONE, 'B5__all.sql': step(5), 'V6__b.sql': step(6) }
    await run(files)
    await run({ ...files, 'z/R__a.sql': step(7), 'R__b.sql': step(8) })
    expect(await log()).toEqual([5, 6, 7, 8])
  })
})

describe('Drizzle', () => {
  const journal = (...tags: string[]) => ({
    'meta/_journal.json': JSON.stringify({
      entries: tags.map((tag, i) => ({ tag, when: 1_700_000_000_123 + i * 1000 })),
    }),
  })
  const wrangler = (name: string) => `create table d1_migrations as select '${name}' as name`
  const OLD = { ...journal('0000_a'), '0000_a.sql': ONE }
  const NEW = {
    '20231114221320_a/migration.sql': ONE,
    '20231114221320_a/snapshot.json': '{}',
    '20240101090000_b/migration.sql': TWO,
  }

  test.each([
    ['', '0000_hand.sql'],
    ['', '0001_hand.sql'],
    [wrangler('0000_a.sql'), '0000_hand.sql'],
    [wrangler('0000_a.sql'), '0001_hand.sql'],
  ])('after %j, the unlisted file %s is refused', async (history, name) => {
    await (await start(history)).expectRefusal({ ...OLD, [name]: TWO }, name)
  })

  test('an unlisted file is skipped once the history has passed it', async () => {
    const { run, expectRefusal, log } = await start()
    await run(OLD)
    await expectRefusal({ ...OLD, '0001_hand.sql': UNDO }, '0001_hand.sql')
    await run({ ...OLD, ...journal('0000_a', '0001_b'), '0000_x.sql': UNDO, '0001_b.sql': TWO })
    expect(await log()).toEqual([1, 2])
  })

  test('an unlisted file that wrangler has applied is recorded', async () => {
    const { run, log } = await start(wrangler('0000_hand.sql'))
    await run({ ...OLD, '0000_hand.sql': UNDO })
    expect(await log()).toEqual([1])
  })

  test('a database continues after `drizzle-kit up`, beside the previous release', async () => {
    const { run, log, column } = await start()
    for (const files of [OLD, NEW, OLD, NEW]) await run(files)
    expect(await log()).toEqual([1, 2])
    expect(await column('select created_at from __drizzle_migrations')).toEqual([
      1_700_000_000_123,
      Date.UTC(2024, 0, 1, 9),
    ])
  })

  const hash = createHash('sha256').update(ONE).digest('hex')
  test.each([
    wrangler('20231114221320_a/migration.sql'),
    `create table __drizzle_migrations as select 'edited' as hash, 1700000000123 as created_at`,
    `create table __drizzle_migrations as select '${hash}' as hash, 1 as created_at, '20231114221320_a' as name, null as applied_at`,
  ])('a 1.0 directory continues after %s', async (history) => {
    const { run } = await start(history)
    expect((await run(NEW)).applied).toEqual(['20240101090000_b'])
  })

  test('the table of 1.0 gets the names, including of a migration that was merged late', async () => {
    const { run, column } = await start()
    await run(NEW)
    await run({ ...NEW, '20231201000000_c/migration.sql': step(3) })
    expect(await column('select substr(name, 16) from __drizzle_migrations')).toEqual([
      'a',
      'b',
      'c',
    ])
  })
})

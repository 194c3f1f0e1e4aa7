// quorumlite/register with the real drivers, Knex and TypeORM, from CommonJS, ES modules and npm.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'

/** Runs a program twice with `npm start`, and returns the outcome of the last run. */
function run(file, source, variables = {}) {
  const cwd = mkdtempSync(join(process.cwd(), 'application-'))
  writeFileSync(join(cwd, file), source)
  writeFileSync(join(cwd, 'functions.mjs'), 'export const twice = (n) => 2 * n')
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { start: `node ${file}` } }))
  const env = {
    ...process.env,
    NODE_OPTIONS: '--import quorumlite/register',
    QUORUMLITE_FILE: './app.db',
    QUORUMLITE_DATA: './cluster',
    QUORUMLITE_BOOTSTRAP: '1',
    ...variables,
  }
  const start = () => spawnSync('npm', ['start', '--silent'], { cwd, env, encoding: 'utf8' })
  const first = start()
  const { status, stdout, stderr } = first.status === 0 ? start() : first
  return { status, stdout: stdout.trim(), stderr, has: (name) => existsSync(join(cwd, name)) }
}

function assertReplicated({ status, stdout, stderr, has }, expected) {
  assert.deepEqual([status, stdout, has('app.db')], [0, expected, false], stderr)
  assert.match(stderr, /app\.db is replicated[^]*the node has stopped/)
}

for (const [file, load] of [
  ['app.cjs', "const sqlite3 = require('sqlite3')"],
  ['app.mjs', "import sqlite3 from 'sqlite3'"],
]) {
  await test(`sqlite3 in ${file} keeps its other databases local`, () => {
    const result = run(
      file,
      `${load}
      class Own extends sqlite3.verbose().Database {}
      const [db, ...others] = ['app.db', ':memory:', 'cache.db'].map((name) => new Own(name))
      for (const other of others) other.exec('drop table if exists t; create table t (other)')
      db.exec('create table if not exists t (v); insert into t values ("x")')
      db.all('select v from t', (error, rows) => console.log(db instanceof Own, error, rows.length))`,
    )
    assertReplicated(result, 'true null 2')
    assert(result.has('cache.db'))
    assert.match(result.stderr, /cache\.db is a local file, and is NOT replicated/)
  })
}

const withKnex = (client, setUp) => `import createKnex from 'knex'
  const pool = { afterCreate: (connection, done) => { ${setUp}; done() } }
  const knex = createKnex({ client: '${client}', connection: { filename: 'app.db' }, useNullAsDefault: true, pool })
  await knex.raw('create table if not exists t (v)')
  await knex.transaction((tx) => tx('t').insert({ v: 'Ada' }))
  console.log((await knex('t').whereRaw('v regexp ?', '^a').select(knex.raw('twice(2) as n'))).map((it) => it.n))
  await knex.destroy()`
const FUNCTIONS = { QUORUMLITE_FUNCTIONS: './functions.mjs' }
const SET_UP = `connection.pragma('journal_mode = WAL'); connection.function('twice', (n) => 2 * n)
  connection.function('regexp', (pattern, text) => Number(new RegExp(pattern, 'i').test(text)))`

await test('Knex on better-sqlite3 has its pragmas, its regexp and the functions of the module', () => {
  assertReplicated(run('app.mjs', withKnex('better-sqlite3', SET_UP), FUNCTIONS), '[ 4, 4 ]')
})

for (const client of ['sqlite3', 'better-sqlite3']) {
  await test(`commit() of Knex on ${client} throws if the transaction was not committed`, () => {
    const source = `import createKnex from 'knex'
      const knex = createKnex({ client: '${client}', connection: { filename: 'app.db' }, useNullAsDefault: true })
      await knex.raw('pragma foreign_keys = on')
      await knex.raw('create table if not exists t (id primary key, parent references t deferrable initially deferred)')
      const tx = await knex.transaction()
      await tx('t').insert({ id: 1, parent: 2 })
      console.log(await tx.commit().then(() => 'committed', () => 'failed'))
      await knex.destroy()`
    assertReplicated(run('app.mjs', source), 'failed')
  })
}

await test('a function that the nodes lack is refused with the way out', () => {
  const { status, stderr } = run('app.mjs', withKnex('better-sqlite3', SET_UP))
  assert.equal(status, 1)
  assert.match(stderr, /twice\(\) cannot be defined.*QUORUMLITE_FUNCTIONS/)
})

await test('TypeORM on better-sqlite3 synchronizes its schema, joins transactions, and wraps errors', () => {
  const source = `import { DataSource, EntitySchema } from 'typeorm'
    const entities = [new EntitySchema({ name: 'ship', columns: { id: { type: Number, primary: true, generated: true } } })]
    const prepareDatabase = (connection) => connection.pragma('recursive_triggers = on')
    const source = new DataSource({ type: 'better-sqlite3', database: 'app.db', entities, synchronize: true, prepareDatabase })
    await source.initialize()
    const { id } = await source.getRepository('ship').save({})
    const failing = source.transaction(() => source.getRepository('ship').save({}).then(() => Promise.reject()))
    await failing.catch(() => undefined)
    await source.query('begin').then(() => console.log('not refused'), () => undefined)
    const error = await source.query('insert into ship values (1)').catch((it) => it)
    console.log(id, error.name, (await source.query('pragma recursive_triggers'))[0].recursive_triggers)`
  assertReplicated(run('app.mjs', source), '2 QueryFailedError 1')
})

await test('a transaction of Sequelize reads beside a write that waits for it', () => {
  const source = `import { Sequelize } from 'sequelize'
    const sequelize = new Sequelize({ dialect: 'sqlite', storage: 'app.db', logging: false })
    const Ship = await sequelize.define('ship', {}).sync()
    let waiting
    await sequelize.transaction(async (transaction) => {
      await Ship.create({}, { transaction })
      waiting = Ship.create({})
      await new Promise((resolve) => setTimeout(resolve, 50))
      console.log(await Ship.count())
    })
    await waiting`
  assertReplicated(run('app.mjs', source), '2')
})

await test('better-sqlite3 itself opens only other files', () => {
  const { status, stdout, stderr, has } = run(
    'app.cjs',
    `const Database = require('better-sqlite3')
    console.log(new Database(':memory:').prepare('select 1').pluck().get())
    new Database('app.db')`,
  )
  assert.deepEqual([status, stdout, has('app.db')], [1, '1', false])
  assert.match(stderr, /opening app\.db with better-sqlite3 is synchronous/)
})

await test('an application that uses another file than the replicated one is ended', () => {
  const source = `new (require('sqlite3').Database)('data.db'); setTimeout(() => {}, 60_000)`
  const { status, stderr } = run('app.cjs', source)
  assert.equal(status, 1)
  assert.match(stderr, /uses .*data\.db, and has not opened .*app\.db/)
})

await test('a server is ended before it can write to another file than the replicated one', () => {
  const source = `require('node:http').createServer().listen(0, '127.0.0.1', () => {
    new (require('better-sqlite3'))('data.db').exec('create table t (v)')
    console.log('written')
  })`
  const { status, stdout, stderr, has } = run('app.cjs', source)
  assert.deepEqual([status, stdout, has('data.db')], [1, '', false])
  assert.match(stderr, /uses .*data\.db, and has not opened .*app\.db/)
})

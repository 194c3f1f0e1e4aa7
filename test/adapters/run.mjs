// Tests the adapters in a project that has installed their tools from npm. It is a temporary
// directory, because Prisma's command line is large, and the reference drivers are native addons.
// Needs a build, npm's registry, and for `--orms` a C++ compiler where sqlite3 cannot be downloaded.
//
// Usage: node test/adapters/run.mjs [FILE...], with files of project/. Default: all tests.
//        node test/adapters/run.mjs --orms [TOOL...], for the project orms/: knex, sequelize,
//        typeorm, mikro-orm, usage, large-ids, docs. Default: all of them.
//        node test/adapters/run.mjs --transactions [NAME...], for the project transactions/, which
//        needs no addon: one-rule, deadlocks, random-programs, foreign-keys. Default: all of them.
//        node test/adapters/run.mjs --drizzle-1, for the project drizzle-1/, which needs no addon.
//        node test/adapters/run.mjs --schema-edits [TOOL...], for the project schema-edits/, which
//        needs no addon: drizzle, prisma, knex, sequelize, typeorm. Default: all of them.
//        node test/adapters/run.mjs --imports [NAME...], for the project imports/, which needs
//        PostgreSQL: random-statements, every-type. Default: both.

import { execFileSync, spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PostgresServer } from '@quorumlite/harness/postgres-server'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { writeTarball } from '../../scripts/write-tarball.mjs'
import { readProgram } from '../docs/join-blocks.mjs'
import { installAddon } from '../support/install-addon.mjs'

const root = join(import.meta.dirname, '../..')
const TESTS_OF_PROJECT = {
  project: testAdapters,
  orms: testOrms,
  transactions: testTransactions,
  'drizzle-1': testDrizzle1,
  'schema-edits': testSchemaEdits,
  imports: testImports,
}
const flag = /^--(orms|transactions|drizzle-1|schema-edits|imports)$/.exec(
  process.argv[2] ?? '',
)?.[1]
const projectName = flag ?? 'project'
const given = process.argv.slice(flag ? 3 : 2)
const source = join(import.meta.dirname, projectName)
const project = makeDirectory('adapters')
const env = {
  ...process.env,
  QL_SEED: process.env.QL_SEED || String(randomInt(1, 1e9)),
  // With a path for its native schema engine, Prisma downloads none. `generate` does not use it.
  PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
  CHECKPOINT_DISABLE: '1',
}
const run = (command, ...args) =>
  execFileSync(command, args, { cwd: project, env, stdio: 'inherit' })

try {
  cpSync(source, project, { recursive: true })
  cpSync(join(root, 'test/support/scale.mjs'), join(project, 'scale.mjs'))
  run(
    'npm',
    'install',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
    writeTarball(project),
  )
  exposeWorkspaces('runtime', 'transport')
  console.log(`QL_SEED=${env.QL_SEED} repeats this run.`)
  await TESTS_OF_PROJECT[projectName]()
} finally {
  // Deleting the installed packages takes a minute on some disks, so the run does not wait for it.
  spawn('rm', ['-rf', project], { stdio: 'ignore' }).unref()
}

function testDrizzle1() {
  const flags =
    '--strict --skipLibCheck --module nodenext --target es2023 --lib esnext --types node'
  run(join(root, 'node_modules/.bin/tsc'), ...flags.split(' '), 'adapter.test.ts')
  run(process.execPath, '--test-reporter=spec', 'adapter.test.js')
}

function testSchemaEdits() {
  cpSync(join(import.meta.dirname, 'project/schema-engine.js'), join(project, 'schema-engine.js'))
  run(process.execPath, '--test-reporter=spec', 'random-edits.test.js', ...given)
}

async function testImports() {
  cpSync(join(import.meta.dirname, 'project/differential/values.js'), join(project, 'values.js'))
  const forSqlite = readFileSync(join(source, 'postgres.prisma'), 'utf8')
    .replaceAll(/postgres(ql)?"/g, 'sqlite"')
    .replaceAll(/@db\..*/g, '')
  writeFileSync(join(project, 'sqlite.prisma'), forSqlite)
  for (const schema of ['postgres.prisma', 'sqlite.prisma'])
    run('npx', '--no-install', 'prisma', 'generate', '--no-hints', '--schema', schema)
  // Nothing reads the server's output while a test runs, so it must not log each error.
  await using postgres = await PostgresServer.start('fsync=off', 'log_min_messages=log')
  // node-postgres reads a timestamp without a zone as local time.
  Object.assign(env, { QL_POSTGRES_URL: postgres.url('postgres'), TZ: 'UTC' })
  for (const name of given.length > 0 ? given : ['random-statements', 'every-type'])
    run(process.execPath, '--test-reporter=spec', `${name}.test.js`)
}

function testTransactions() {
  const sequences = 'foreign-key-sequences.mjs'
  cpSync(join(root, 'test/support', sequences), join(project, sequences))
  run('npx', '--no-install', 'prisma', 'generate', '--no-hints')
  run(process.execPath, '--test-reporter=spec', 'main.js', ...given)
}

function testAdapters() {
  run('npx', '--no-install', 'prisma', 'generate', '--no-hints')
  const all = readdirSync(source, { recursive: true }).filter((file) => file.endsWith('.test.js'))
  for (const file of given.length > 0 ? given : all) {
    run(process.execPath, '--test-reporter=spec', file)
    if (file === 'prisma-client.test.js') runPrismaExample()
  }
}

function testOrms() {
  installAddon(project, 'sqlite3', 'node_sqlite3.node')
  cpSync(join(import.meta.dirname, 'project/differential/values.js'), join(project, 'values.js'))
  const all = ['knex', 'sequelize', 'typeorm', 'mikro-orm', 'usage', 'large-ids', 'docs']
  for (const tool of given.length > 0 ? given : all) {
    const hasOwnFile = ['usage', 'large-ids', 'docs'].includes(tool)
    const args = hasOwnFile ? [`${tool}.test.js`, root] : ['tool.test.js', tool]
    run(process.execPath, '--test-reporter=spec', ...args)
  }
}

/** Lets the tests import internal parts of the installed package by the names of their workspaces. */
function exposeWorkspaces(...names) {
  for (const name of names) {
    const directory = join(project, 'node_modules/@quorumlite', name)
    mkdirSync(directory, { recursive: true })
    const main = `../../quorumlite/workspaces/${name}/lib/index.js`
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ main }))
  }
}

/** It uses the migrations that the tests of the client have generated. */
function runPrismaExample() {
  const example = readProgram(join(root, 'docs/guides/prisma.md'), 'js prisma')
  writeFileSync(join(project, 'example.js'), example)
  run(process.execPath, 'example.js')
}

// Runs the packed packages under Bun and Deno: the two programs of the README, a service that uses
// every kind of thread, and the demo, in which the leader of three processes is killed. The runtimes
// are installed from npm in a temporary directory. Needs a build and npm's registry.
//
// Usage: node test/runtimes/run.mjs [bun] [deno]. Default: both.
// QUORUMLITE_RUNTIMES_DIR names a directory in which the runtimes stay installed.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses } from 'quorumlite'
import { writeTarball } from '../../scripts/write-tarball.mjs'

const RUNTIMES = {
  bun: { version: '1.5.0', args: [] },
  deno: { version: '2.9.6', args: ['run', '--allow-all'] },
}
const TIMEOUT_MS = 180_000

const root = join(import.meta.dirname, '../..')
const kept = process.env.QUORUMLITE_RUNTIMES_DIR
const project = kept ?? makeDirectory('runtimes')
const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(RUNTIMES)
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NO_COLOR: '1' }
const readme = readFileSync(join(root, 'README.md'), 'utf8')
const programs = [...readme.matchAll(/```js\n([^]*?)```/g)].map(([, code]) => code)
const embedding = programs.find((code) => code.includes('open({'))
const connecting = programs.find((code) => code.includes('connect({'))

/** Each check gets an empty directory, and a function that runs a script there. */
const CHECKS = {
  async "the README's cluster"(directory, run) {
    const addresses = await freeAddresses(3)
    const code = embedding.replaceAll(/localhost:410([1-3])/g, (_, i) => addresses[i - 1])
    writeFileSync(join(directory, 'main.js'), code)
    // Each runtime prints objects in its own layout.
    assert.match((await run('main.js')).replaceAll(/\s/g, ''), /text:.hello./)
  },

  async "the README's client, of a node under Node"(directory, run) {
    const data = join(directory, 'data')
    const node = await NodeSubprocess.start([
      '--data',
      data,
      '--bootstrap',
      '--listen',
      '127.0.0.1:0',
    ])
    try {
      copyFileSync(join(data, 'cluster.secret'), join(directory, 'cluster.secret'))
      const code = connecting.replaceAll(/db-\d:4100/g, node.ready.addresses[0])
      writeFileSync(join(directory, 'main.js'), code)
      assert.match(await run('main.js'), /^70\n$/)
    } finally {
      await node.stop()
    }
  },

  async 'a service'(directory, run) {
    for (const file of ['service.js', 'functions.js'])
      copyFileSync(join(import.meta.dirname, 'project', file), join(directory, file))
    assert.equal(await run('service.js'), 'done\n')
  },

  async 'a failover'(_, run) {
    await run(
      join(project, 'node_modules/quorumlite/bin/quorumlite.js'),
      'demo',
      '--duration',
      '3s',
    )
  },
}

try {
  await install()
  for (const runtime of chosen) {
    for (const [name, check] of Object.entries(CHECKS)) await runCheck(runtime, name, check)
  }
} finally {
  if (!kept) removeDirectory(project)
}

async function install() {
  for (const old of ['package-lock.json', 'node_modules/quorumlite'])
    rmSync(join(project, old), { recursive: true, force: true })
  // The install script of each runtime puts its program in place.
  const manifest = { private: true, type: 'module', allowScripts: { bun: true, deno: true } }
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest))
  const packages = [
    writeTarball(project),
    ...chosen.map((runtime) => `${runtime}@${RUNTIMES[runtime].version}`),
  ]
  await execute(
    'npm',
    ['install', '--prefer-offline', '--no-audit', '--no-fund', ...packages],
    project,
  )
}

async function runCheck(runtime, name, check) {
  const directory = makeDirectory('check', project)
  const program = join(project, 'node_modules/.bin', runtime)
  try {
    await check(directory, (...args) =>
      execute(program, [...RUNTIMES[runtime].args, ...args], directory),
    )
    console.log(`ok ${runtime}: ${name}`)
  } catch (error) {
    console.error(`FAILED ${runtime}: ${name}\n${error.stdout ?? ''}${error.message}`)
    process.exitCode = 1
  } finally {
    removeDirectory(directory)
  }
}

/** Runs a program, which has to end by itself and without an error. Returns its output. */
async function execute(program, args, cwd) {
  const options = { cwd, env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' }
  return (await promisify(execFile)(program, args, options)).stdout
}

// Runs the packed package under other runtimes: Bun, Deno, Node for Windows under Wine, and Node for
// ARM64 under QEMU. Each runtime is installed in a temporary directory. Needs a build and npm's
// registry. For `windows` and `arm64`, .ci/nightly lists the system packages.
//
// Usage: node test/runtimes/run.mjs RUNTIME...
// QL_RUNTIMES_DIR names a directory in which the runtimes stay installed.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { NodeSubprocess } from '@quorumlite/harness/node-subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses, generateSecret } from 'quorumlite'
import { writeTarball } from '../../scripts/write-tarball.mjs'
import { checkMixedCluster } from './mixed-cluster.mjs'
import { RUNTIMES } from './runtimes.mjs'

const TIMEOUT_MS = 600_000

const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NO_COLOR: '1' }
const readme = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8')
const examples = [...readme.matchAll(/```js.*\n([^]*?)```/g)].map(([, code]) => code)
const exampleWith = (text) => examples.find((code) => code.includes(text))

/**
 * Each check gets a new `directory` that contains the files of `project/`. It can `run` a script
 * there, `evaluate` code, or `startNode` under the Node that runs this file.
 */
const COMMON_CHECKS = {
  async "the README's cluster"({ evaluate }) {
    const addresses = await freeAddresses(3)
    const code = exampleWith('localhost:4101').replaceAll(
      /localhost:410([1-3])/g,
      (_, i) => addresses[i - 1],
    )
    assert.match(await evaluate(code), /text:.hello./)
  },

  async "the README's service, with two peers under Node"({ directory, evaluate, startNode }) {
    const [own, ...others] = await freeAddresses(3)
    const peers = [own, ...others]
    const secret = join(directory, 'cluster.secret')
    writeFileSync(secret, generateSecret(), { mode: 0o600 })
    const code = exampleWith('/var/lib/my-service')
      .replace('/var/lib/my-service', 'data')
      .replace('/etc/cluster.secret', 'cluster.secret')
      .replace(/peers: \[.*?\]/, `peers: ${JSON.stringify(peers)}, listen: ['${own}']`)
    const shared = ['--peers', peers.join(), '--secret', secret]
    const [output] = await Promise.all([
      evaluate(`${code}await ql.close()`),
      ...others.map((address, i) =>
        startNode('--data', join(directory, `peer-${i}`), '--listen', address, ...shared),
      ),
    ])
    assert.match(output, /id:1,text:.hello./)
  },

  async "the README's clients, of a node under Node"({ directory, evaluate, startNode }) {
    const data = join(directory, 'data')
    const { ready } = await startNode('--data', data, '--bootstrap', '--listen', '127.0.0.1:0')
    cpSync(join(data, 'cluster.secret'), join(directory, 'cluster.secret'))
    const connected = (text) => exampleWith(text).replaceAll(/db-\d:4100/g, ready.addresses[0])
    assert.equal(await evaluate(connected('connect({')), '70')
    assert.match(await evaluate(connected('openCluster({')), /^true1\[.*\].+voter$/)
  },

  async 'a service'({ run }) {
    assert.equal(await run('service.js'), 'done\n')
  },

  async 'the demo'({ cli, run }) {
    await run(cli, 'demo', '--duration', '3s')
  },
}

const CHECKS = {
  bun: COMMON_CHECKS,
  deno: COMMON_CHECKS,
  windows: {
    ...COMMON_CHECKS,
    async 'commands that lock, replace and delete files'({ cli, run }) {
      assert.equal(await run('operations.js', cli), 'done\n')
    },
  },
  // The common checks use the default timeouts, which are too short for an emulated CPU.
  arm64: { 'a cluster of x64 and ARM64 nodes': checkMixedCluster },
}

const chosen = process.argv.slice(2)
if (chosen.length === 0 || !chosen.every((name) => name in RUNTIMES)) {
  console.error(`Usage: node test/runtimes/run.mjs (${Object.keys(RUNTIMES).join(' | ')})...`)
  process.exit(2)
}

const kept = process.env.QL_RUNTIMES_DIR
const root = kept ?? makeDirectory('runtimes')
try {
  const tarball = writeTarball(root)
  for (const name of chosen) await checkRuntime(name, tarball)
} finally {
  if (!kept) removeDirectory(root)
}

async function checkRuntime(name, tarball) {
  const project = join(root, name)
  await install(project, [tarball, ...RUNTIMES[name].install])
  const runtime = await RUNTIMES[name].start(project)
  for (const [title, check] of Object.entries(CHECKS[name])) {
    try {
      await runCheck(check, project, runtime)
      console.log(`ok ${name}: ${title}`)
    } catch (error) {
      console.error(`FAILED ${name}: ${title}\n${error.stdout ?? ''}${error.stack}`)
      process.exitCode = 1
    }
  }
  await runtime.stop?.()
}

async function install(project, args) {
  mkdirSync(project, { recursive: true })
  for (const old of ['package-lock.json', 'node_modules/quorumlite'])
    rmSync(join(project, old), { recursive: true, force: true })
  // The install scripts of Bun and Deno put their programs in place.
  const manifest = { private: true, type: 'module', allowScripts: { bun: true, deno: true } }
  writeFileSync(join(project, 'package.json'), JSON.stringify(manifest))
  await execute(['npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...args], project)
}

async function runCheck(check, project, { command, wrapper }) {
  // These characters have to be escaped in a file URL.
  const directory = makeDirectory('check Zoë #', project)
  cpSync(join(import.meta.dirname, 'project'), directory, { recursive: true })
  const { bin } = JSON.parse(readFileSync(join(project, 'node_modules/quorumlite/package.json')))
  const run = (...args) => execute([...command, ...args], directory)
  const nodes = []
  try {
    await check({
      directory,
      command,
      // A relative path is also valid under Wine.
      cli: join('../node_modules/quorumlite', bin.quorumlite),
      run,
      /** Returns the output without whitespace, because each runtime has its own layout. */
      async evaluate(code) {
        writeFileSync(join(directory, 'main.js'), code)
        return (await run('main.js')).replaceAll(/\s/g, '')
      },
      startNode(...args) {
        nodes.push(NodeSubprocess.start(args, { wrapper }))
        return nodes.at(-1)
      },
    })
  } finally {
    await Promise.allSettled(nodes.map(async (node) => (await node).kill()))
    removeDirectory(directory)
  }
}

/** Runs a program, which has to exit on its own and without an error. Returns its output. */
async function execute([program, ...args], cwd) {
  const options = { cwd, env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' }
  return (await promisify(execFile)(program, args, options)).stdout
}

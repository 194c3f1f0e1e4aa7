// Programs for hosting.test.ts. The argument names one of them, and its result is printed as JSON.
// The working directory is empty at first.

import { execFileSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  openSync,
  read,
  readdirSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'

if (process.env.CONTAINER_MIB) process.constrainedMemory = () => process.env.CONTAINER_MIB * 2 ** 20

const OPTIONS = { dataDir: 'data', bootstrap: true }
const NUMBERS = 'with recursive n(i) as (select 1 union all select i + 1 from n where i < ?)'
const open = async (options) => (await import('quorumlite')).open(options)

async function withNode(options, work) {
  const ql = await open({ ...OPTIONS, ...options })
  await ql.db.execute('create table if not exists t (v)')
  return work(ql).finally(() => ql.close())
}
const countRows = async ({ db }) => (await db.query('select count(*) as n from t'))[0].n

const cases = {
  writes: () =>
    withNode({}, ({ db }) => db.execute('insert into t values (1)').then(() => 'written')),

  isKilled: () => withNode({}, () => process.kill(process.pid, 'SIGKILL')),

  /** Unlike `open`, this does not look for an owner of the directory. */
  async startsSecondNode() {
    const { openNode } = await import('@quorumlite/node')
    await (await openNode({ ...OPTIONS, listen: ['0.0.0.0:0'] })).stop()
    return 'started'
  },

  async readsItsFiles() {
    const secondNode = await withNode({}, async ({ db }) => {
      await db.execute('insert into t values (1)')
      cpSync('data', 'copy', { recursive: true })
      const wrapper = process.env.SECOND_WRAPPER?.split(' ') ?? []
      const [command, ...args] = [...wrapper, process.execPath, process.argv[1], 'startsSecondNode']
      const result = JSON.parse(execFileSync(command, args))
      await db.execute('insert into t values (2)')
      return result.code ?? result
    })
    return { secondNode, rows: await withNode({}, countRows) }
  },

  async changesDirectory() {
    const home = process.cwd()
    const problems = []
    const logger = {
      debug() {},
      info() {},
      warn: (_, text) => problems.push(text),
      error: (_, text) => problems.push(text),
    }
    writeFileSync('functions.mjs', 'export const twice = (n) => 2 * n')
    const options = {
      secret: { file: 'secret' },
      functions: 'functions.mjs',
      archive: { url: 'archive' },
    }
    await withNode(
      { ...options, logger, limits: { slowStatementMs: Infinity } },
      async ({ db }) => {
        mkdirSync('elsewhere')
        process.chdir('elsewhere')
        // This write needs a write thread, scratch files, new journal segments and a checkpoint.
        await db.transaction((tx) => tx.execute('insert into t values (randomblob(twice(1e7)))'), {
          long: true,
        })
      },
    )
    process.chdir(home)
    return {
      strayFiles: readdirSync('elsewhere'),
      problems,
      rows: await withNode(options, countRows),
    }
  },

  async usesAllThreads() {
    await withNode({ http: { listen: '127.0.0.1:0' } }, async ({ db }) => {
      await db.query(`${NUMBERS} select count(*) from n`, [500_000])
      await db.transaction((tx) => tx.execute('insert into t values (1)'), { long: true })
    })
    return readFileSync('loads', 'utf8')
  },

  async blocksThePool() {
    const { freeAddresses, generateSecret } = await import('quorumlite')
    const peers = await freeAddresses(3)
    const events = []
    const onEvent = ({ kind }) => kind === 'stalled' && events.push(kind)
    const timing = { heartbeatMs: 50, electionTimeoutMs: 500 }
    const shared = {
      peers,
      secret: generateSecret(),
      timing,
      onEvent,
      client: { timeoutMs: 60_000 },
    }
    const nodes = await Promise.all(
      peers.map((peer, i) => open({ ...shared, dataDir: join('data', `${i}`), listen: [peer] })),
    )
    const [{ db, cluster }] = nodes
    await db.execute('create table t (v)')
    execFileSync('mkfifo', ['pipe'])
    const pipe = openSync('pipe', 'r+')
    for (let i = 0; i < 4; i++) read(pipe, Buffer.alloc(1), 0, 1, null, () => undefined)
    await cluster.transferLeadership()
    for (let i = 0; i < 12; i++) await db.execute('insert into t values (randomblob(900000))')
    // Idle nodes must not take the pool for a stalled disk, which they would after five election timeouts.
    await new Promise((resolve) => setTimeout(resolve, 3_000))
    await db.execute('insert into t values (1)')
    const result = {
      rows: await countRows({ db }),
      events,
      ready: nodes.every((it) => it.health().ready),
    }
    writeSync(pipe, Buffer.alloc(4))
    await Promise.all(nodes.map((it) => it.close()))
    return result
  },

  /** The function pauses once, without using the processor, as a container does that has used its share. */
  isPausedInWrite() {
    // The signal stops all threads. If only this one waited, the others would use CPU time.
    const module = `import { execSync } from 'node:child_process'
      import { threadId } from 'node:worker_threads'
      let hasPaused = false
      export function thread(pauses) {
        if (pauses && !hasPaused) {
          hasPaused = true
          execSync('kill -STOP $PPID; sleep 1.2; kill -CONT $PPID')
        }
        return threadId
      }`
    writeFileSync('functions.mjs', module)
    // Writes get a twentieth of this limit while another database is in use.
    const limits = { statementTimeLimitMs: 20_000 }
    return withNode({ functions: 'functions.mjs', limits }, async ({ db, client }) => {
      await client.createDatabase('other')
      await client.database('other').execute('create table t (v)')
      await db.execute('insert into t values (thread(0))')
      await db.batch(['insert into t values (thread(1))', 'insert into t values (thread(0))'])
      return (await db.query('select count(distinct v) as threads from t'))[0]
    })
  },

  sortsTooMuch: () =>
    withNode({}, async ({ db }) => {
      await db.execute(`${NUMBERS} insert into t select hex(randomblob(500)) from n`, [1_000])
      const sort = db.query('select * from t a, t b order by a.v || b.v', [], { timeoutMs: 60_000 })
      const { code } = await sort.catch((error) => error)
      return { code, peakMib: process.resourceUsage().maxRSS >> 10 }
    }),
}

const result = await cases[process.argv[2]]().catch(({ code, message, hint }) => ({
  code,
  message,
  hint,
}))
console.log(JSON.stringify(result))

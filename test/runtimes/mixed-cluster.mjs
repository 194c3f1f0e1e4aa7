// A cluster of one emulated ARM64 node and two x64 nodes. Each architecture leads, takes over from
// a killed leader of the other one, and installs a snapshot from the other one.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { connect, freeAddresses, generateSecret } from 'quorumlite'
import { openCluster } from 'quorumlite/admin'

/** The emulated node takes a long time to start and to warm up. */
const CLIENT = { timeoutMs: 180_000, waitForMajority: true }
const TIMING = { electionTimeoutMs: 5_000 }
/** These limits keep the log short, so that a node soon needs a snapshot. */
const LIMITS = {
  checkpointLogBytes: 64 << 10,
  experimental: { trailingEntries: 1, commitHistoryMs: 0 },
}
const ROWS_MAX = 2_000

export async function checkMixedCluster({ directory, command }) {
  const peers = await freeAddresses(3)
  const secret = generateSecret()
  const shared = { peers, secret, limits: LIMITS, timing: TIMING, client: CLIENT }
  const members = peers.map((address, i) => {
    const options = { ...shared, dataDir: `data-${i}`, listen: [address] }
    return new Member(i === 0 ? command : [process.execPath], directory, options)
  })
  let db, cluster
  try {
    await Promise.all(members.map((member) => member.start()))
    const access = { addresses: peers, secret, ...CLIENT }
    db = await connect(access)
    cluster = await openCluster(access)
    await exercise(members, db, cluster)
  } catch (error) {
    for (const member of members) console.error(member.log)
    throw error
  } finally {
    await db?.close()
    await cluster?.close()
    await Promise.all(members.map((member) => member.kill()))
  }
}

async function exercise(members, db, cluster) {
  const [arm, first, second] = members
  assert.deepEqual([arm.arch, first.arch, second.arch], ['arm64', 'x64', 'x64'])
  const rows = []
  const statuses = async (options) =>
    (await cluster.status(options)).nodes.flatMap(({ status }) => status ?? [])

  async function write() {
    for (let i = 0; i < 20; i++) {
      const id = rows.length + 1
      const data = createHash('shake256', { outputLength: 8_000 }).update(String(id)).digest()
      await db.execute('insert into item values (?1, ?1 / 7.0, ?2)', [id, data])
      rows.push({ id, ratio: id / 7, data: data.toString('hex').toUpperCase() })
    }
  }

  /** Kills a member, and writes until the others have discarded the entries that it needs. */
  async function leaveBehind(member) {
    await member.kill()
    await write()
    const missed = Math.min(...(await statuses()).map(({ lastIndex }) => lastIndex))
    while ((await statuses()).filter(({ firstIndex }) => firstIndex > missed).length < 2) {
      assert.ok(rows.length < ROWS_MAX, 'the log was not truncated')
      await write()
    }
  }

  /** Checks the rows in the member's `db.local`. Returns how many snapshots it has installed. */
  async function checkRows(member) {
    const query = 'select id, ratio, hex(data) as data from item order by id'
    const response = await member.ask({ query, position: db.position })
    assert.deepEqual(response.rows, rows)
    return response.snapshots
  }

  await cluster.transferLeadership(first.nodeId)
  await db.execute('create table item (id integer primary key, ratio, data)')
  await write()

  await leaveBehind(arm)
  await arm.start()
  assert.ok((await checkRows(arm)) > 0, 'the ARM64 node has installed a snapshot')

  // Only the ARM64 node has the whole log when the leader is killed, so it must be elected.
  await leaveBehind(second)
  await cluster.transferLeadership(first.nodeId)
  await first.kill()
  await second.start()
  await write()
  assert.ok((await checkRows(second)) > 0, 'the x64 node has installed a snapshot')
  assert.equal(await cluster.waitForLeader(), arm.nodeId)

  await first.start()
  await checkRows(first)
  await arm.kill()
  await write()
  await arm.start()

  for (const member of members) {
    await checkRows(member)
    const options = { values: true, readFrom: member.nodeId }
    assert.deepEqual(await db.query('pragma integrity_check', [], options), [['ok']])
  }
  const [{ checksum }] = await db.databases()
  const checksums = (await statuses({ timeoutMs: CLIENT.timeoutMs })).map(
    ({ databases }) => databases[0].checksum,
  )
  assert.deepEqual(checksums, [checksum, checksum, checksum])
}

/** A process that runs project/member.js, and can be restarted on the same data directory. */
class Member {
  #spawn
  #process

  constructor(command, cwd, options) {
    const args = [...command, 'member.js', JSON.stringify(options)]
    this.#spawn = () => new Subprocess(args, { cwd, ipc: true, serialization: 'advanced' })
  }

  async start() {
    this.#process = this.#spawn()
    const { arch, nodeId } = await this.#process.nextMessage()
    this.arch = arch
    this.nodeId = nodeId
  }

  get log() {
    return this.#process.output
  }

  ask(request) {
    return this.#process.ask(request)
  }

  kill() {
    return this.#process.kill()
  }
}

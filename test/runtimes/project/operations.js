// Runs the operations that depend on how the system locks, renames and deletes files. The argument
// is the script of the `quorumlite` command.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { renameSync, rmSync } from 'node:fs'
import { promisify } from 'node:util'
import { open } from 'quorumlite'

const cli = process.argv[2]
const client = { timeoutMs: 120_000 }

async function quorumlite(line, ...rest) {
  const args = [cli, ...line.split(' '), ...rest]
  return (await promisify(execFile)(process.execPath, args)).stdout
}

const count = async ({ db }) => (await db.query('select count(*) as count from item'))[0].count

// A second process shares the data directory, and takes over when the first one is killed.
const owner = execFile(process.execPath, [cli, 'start', '--data', 'data', '--bootstrap'])
await once(owner.stdout, 'data')
const ql = await open({ dataDir: 'data', bootstrap: true, client })
await ql.db.execute(`create table item as
  with n(i) as (select 1 union all select i + 1 from n limit 500) select randomblob(4000) from n`)
owner.kill('SIGKILL')
await once(owner, 'exit')
assert.equal(await count(ql), 500)

await quorumlite('export --data data copy.db')
await quorumlite('export --data data copy.db --replace')
// Windows reserves this name for a device, and a backup has a directory for each database.
await quorumlite('load --data data --db nul copy.db')
await quorumlite('secret data/cluster.secret --add')
await quorumlite('purge --data data')
await quorumlite('backup --data data backup')
await ql.close()

await quorumlite('verify --data data')
await quorumlite('archive verify backup')
assert.match(await quorumlite('sql --archive backup --db nul', 'select count(*) from item'), /500/)
await quorumlite('restore backup --db main -o restored.db')
await quorumlite('restore backup --data restored')
await quorumlite('recover --data restored --yes')
const restored = await open({ dataDir: 'restored', bootstrap: true, client })
assert.equal(await count(restored), 500)
await restored.close()

// These calls fail if a closed node still has a file open.
for (const directory of ['data', 'restored']) {
  renameSync(directory, 'old')
  rmSync('old', { recursive: true })
}
console.log('done')

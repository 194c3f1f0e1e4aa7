import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { connect, open, QuorumliteError, generateSecret } from 'quorumlite'

/** Long enough for a reader thread. */
const LONG_QUERY =
  'with recursive n(i) as (select 1 union all select i + 1 from n limit 200000) select count(*) as n from n'

/** Uses every file that is loaded on demand: workers, WebAssembly, LevelDB, libp2p and wa-sqlite. */
export async function useNode(connectClient = connect) {
  const secret = generateSecret()
  const options = { dataDir: mkdtempSync('data-'), bootstrap: true, secret }
  const first = await open(options)
  await useDatabase(first.db).finally(() => first.close())
  const second = await open(options)
  try {
    const client = await connectClient({ addresses: second.node.addresses, secret })
    const { changes } = await client.execute('delete from file').finally(() => client.close())
    assert.equal(changes, 1)
  } finally {
    await second.close()
  }
}

export async function useDatabase(db) {
  const bytes = Buffer.from('content')
  await db.execute('create table file (bytes blob unique)')
  await db.transaction((tx) => tx.execute('insert into file values (?)', [bytes]))
  await assert.rejects(db.execute('insert into file values (?)', [bytes]), QuorumliteError)
  const [row] = await db.query('select bytes from file')
  assert.ok(row.bytes instanceof Uint8Array && bytes.equals(row.bytes))
  assert.equal((await db.query(LONG_QUERY))[0].n, 200_000)
  await db.local.waitFor()
  assert.equal(db.local.query('select * from file where bytes = ?', [bytes]).length, 1)
  const connection = await db.local.waSqlite()
  connection.close()
}

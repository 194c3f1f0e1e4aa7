import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { enableChanges, trimChanges } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { createMarkers, findInFiles } from '../../support/find-markers.ts'

test('after a purge, no file of three voters and a spare has a dropped database or erased rows', async () => {
  await using cluster = await ProcessCluster.start(3, () => ({ args: ['--checkpoint-mib', '4'] }))
  const { ready: spare } = await cluster.startNode(3, { args: ['--fixed-role', 'standby'] })
  const client = await cluster.connect()
  await cluster.checksums(client)
  const [dropped, deleted, kept] = [createMarkers(30), createMarkers(30), createMarkers(30)]

  // Deleted rows are also in an index, its statistics, a full-text index and the change feed.
  await client.execute(`create table person (name, is_kept); create index by_name on person (name);
    create virtual table search using fts5 (name)`)
  await enableChanges(client)
  await client.executeMany(
    'insert into person values (?, ?)',
    [...deleted, ...kept].map((name, i) => [name, Number(i >= 30)]),
  )
  await client.execute('insert into search (rowid, name) select rowid, name from person; analyze')

  // So much that the nodes reuse journal files, and LevelDB writes tables.
  await client.createDatabase('tenant')
  const tenant = client.database('tenant')
  await tenant.execute('create table person (name, photo)')
  for (let i = 0; i < 10; i++)
    await tenant.executeMany(
      'insert into person values (?, randomblob(32000))',
      dropped.map((name) => [name]),
    )
  const other = await cluster.connect({ database: 'tenant' })
  await other.execute('delete from person where rowid <= 30 returning name')
  for (const { ready } of cluster.nodes) {
    // A stream of pages begins with a checkpoint, which has the recorded result.
    await using pages = client.pages({ readFrom: ready.nodeId })
    await pages.catalog()
  }
  await clusterOf(client).setRole(spare.nodeId, 'spare')

  await client.dropDatabase('tenant')
  await client.execute('delete from search where rowid <= 30; delete from person where not is_kept')
  await client.execute("insert into search (search) values ('rebuild'); analyze")
  await trimChanges(client)
  await client.execute('vacuum')
  for (let i = 0; i < 4; i++) {
    const kinds = findInFiles(join(cluster.directoryOf(i), 'storage'), dropped).map((name) =>
      name.replace(/\d+/, 'N'),
    )
    expect(kinds).toEqual(expect.arrayContaining(['journal/N.journal', 'blocks/N.ldb', 'N.log']))
    expect(findInFiles(cluster.directoryOf(i), deleted)).not.toEqual([])
  }

  // Only an operator may delete what `recover --rejoin` has quarantined.
  const quarantined = join(cluster.directoryOf(1), 'set-aside-1')
  mkdirSync(quarantined)
  const command = ['purge', '--connect', cluster.peers.join(), '--secret', cluster.secretFile]
  const incomplete = await quorumlite(...command)
  expect(incomplete).toMatchObject({
    code: 1,
    err: expect.stringContaining('PARTIALLY_APPLIED') as unknown,
  })
  expect(incomplete.out).toMatch(/\(node-1\) did NOT complete the purge \(failed\): .*set-aside-1/)
  expect(incomplete.out.match(/completed the purge/g)).toHaveLength(3)
  expect(findInFiles(cluster.directory, [...dropped, ...deleted])).toEqual([])
  rmSync(quarantined, { recursive: true })
  const complete = await quorumlite(...command, '--json')
  expect([complete.code, JSON.parse(complete.out)]).toMatchObject([
    0,
    { purged: true, members: { length: 4 } },
  ])

  await cluster.nodes[0]!.kill()
  const { ready } = await cluster.startNode(0)
  const sql = 'select name from search(?), pragma_integrity_check where integrity_check = ?'
  expect(await client.query(sql, [kept[0]!, 'ok'], { readFrom: ready.nodeId })).toEqual([
    { name: kept[0] },
  ])
  for (let i = 0; i < 4; i++) expect(findInFiles(cluster.directoryOf(i), kept)).not.toEqual([])
})

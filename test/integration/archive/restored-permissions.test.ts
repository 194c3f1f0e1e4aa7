import { join } from 'node:path'
import { open } from 'quorumlite'
import { openArchive, runArchiver } from 'quorumlite/archive'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

test('a restored cluster has the permissions and tokens of its restore point', async () => {
  const root = directoryForTest('permissions')
  const at = (name: string): string => join(root, name)
  const start = (name: string) => open({ dataDir: at(name), bootstrap: true, threads: 'inline' })
  await using ql = await start('permissions')
  const { access } = ql.cluster
  await ql.db.execute('create table users (id, password); create table orders (id)')
  await access.grant('intern', 'read', 'main', { allTables: true })
  const { id } = await access.createToken('intern')
  const stop = new AbortController()
  const archiver = runArchiver(ql.client, { url: at('changing'), signal: stop.signal })
  await expect
    .poll(async () => (await ql.cluster.status()).archive?.state, { timeout: 60_000 })
    .toBe('following')
  const points = []
  for (const change of [
    () => access.revokeGrant('intern', 'main', { table: 'users', columns: ['password'] }),
    () => access.grant('app', 'write-data', 'main'),
    () => Promise.all([access.revokeToken(id), access.createToken('app')]),
    () => access.removePrincipal('intern'),
  ]) {
    await change()
    const { position } = await ql.db.execute('insert into orders values (1)')
    const tokens = (await access.tokens()).map((it) => it.id)
    points.push({ index: position.index, principals: await access.principals(), tokens })
  }
  stop.abort()
  await archiver
  const archive = await openArchive(at('changing'))
  for (const { index, ...expected } of points) {
    const dataDir = at(`permissions-${index}`)
    const result = await archive.restoreCluster({ dataDir, at: `#${index}` })
    expect(result.permissionsAsOf).toBeUndefined()
    await using restored = await start(`permissions-${index}`)
    const principals = await restored.cluster.access.principals()
    expect({ principals, tokens: result.tokens.map((it) => it.id) }).toEqual(expected)
  }
})

import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { connect, open } from 'quorumlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { directoryForTest } from '../../support/directories.ts'

test('tokens are created, used, replaced and revoked on the command line, over TCP', async () => {
  const dataDir = directoryForTest('access')
  onTestFinished(() => void vi.unstubAllEnvs())
  await using ql = await open({ dataDir, bootstrap: true, threads: 'inline' })
  await ql.db.execute('create table t as select 42 v')
  const { addresses } = ql.node
  const run = async (command: string, ...args: string[]): Promise<string> => {
    const { code, out, err } = await quorumlite(command, '--connect', addresses[0]!, ...args)
    if (code !== 0) throw new Error(err)
    return out
  }
  vi.stubEnv('QUORUMLITE_SECRET_FILE', join(dataDir, 'cluster.secret'))
  const file = join(dataDir, 'app.token')

  await run('principals', 'grant', 'app', 'read', 'main')
  expect(await run('principals')).toMatch(/app +read +main/)
  const created = await run('tokens', 'create', 'app', '--expires', '90d', '-o', file, '--json')
  expect(created).not.toContain('qlt_')
  const { id } = JSON.parse(created) as { id: string }
  await expect(run('tokens', 'create', 'app', '-o', file)).rejects.toThrow('already exists')
  expect(JSON.parse(await run('tokens', '--json'))).toMatchObject({
    tokens: [{ id, expiresAt: expect.any(String) as string }],
  })
  expect(await run('sql', '--token', file, 'select v from t')).toContain('42')

  await using db = await connect({ addresses, token: { file } })
  await run('tokens', 'create', 'app', '-o', `${file}.new`)
  await rename(`${file}.new`, file)
  await run('tokens', 'revoke', id)
  expect(await db.query('select v from t')).toHaveLength(1)

  const token = await run('tokens', 'create', 'app')
  await expect(run('sql', '--token', token, 'select 1')).rejects.toThrow(
    /^quorumlite: option token was passed directly where a file path was expected \(/,
  )
  vi.stubEnv('QUORUMLITE_TOKEN', token)
  await expect(run('sql', 'delete from t')).rejects.toThrow('(PERMISSION_DENIED)')
  vi.stubEnv('QUORUMLITE_TOKEN', '')
  expect(await run('principals', 'revoke', 'app', 'main', '--json')).toBe(
    '{"revoked":{"principal":"app","database":"main"},"access":{"name":"app","grants":[]}}',
  )
  await ql.db.execute('create table u (id, "a,b", password); create view w as select * from u')
  const grant = (...flags: string[]) => run('principals', 'grant', 'app', 'read', 'main', ...flags)
  await expect(grant('--columns', 'id')).rejects.toThrow('requires exactly one --table')
  await expect(grant('--table', 'u', '--columns', '')).rejects.toThrow('at least one column')
  expect(await grant('--table', 'u', '--columns', 'id, "a,b"')).toMatch(
    /^granted role read on main.u \(id, a,b\) to app\n\n.*\napp +read +main +u +id, a,b$/s,
  )
  await expect(db.query('select v from t')).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  await grant('--all-tables')
  await run('principals', 'revoke', 'app', 'main', '--table', 'u', '--columns', 'password')
  expect(await grant('--all-tables')).toMatch(/app +revoked +main +u +password$/)
  await run('principals', 'audit', 'app', 'on')
  expect(await run('principals')).toMatch(
    /\napp +read +main +u +id, a,b, \(future columns\) +on\napp +read +main +t +v, \(future columns\) +on\napp +revoked +main +u +password +on$/,
  )
  expect(await run('principals', 'remove', 'app')).toBe('removed app and its tokens')
  await expect(db.query('select 1')).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
})

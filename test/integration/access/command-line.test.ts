import { mkdtemp, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, open } from 'quorumlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parse, type Command } from '../../../packages/quorumlite/src/cli/command.ts'
import { principalsCommand } from '../../../packages/quorumlite/src/cli/commands/access/principals.ts'
import { tokensCommand } from '../../../packages/quorumlite/src/cli/commands/access/tokens.ts'
import { sqlCommand } from '../../../packages/quorumlite/src/cli/commands/data/sql.ts'

test('tokens are created, used, replaced and revoked on the command line, over TCP', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorumlite-access-'))
  onTestFinished(() => rm(dataDir, { recursive: true }))
  onTestFinished(() => void vi.unstubAllEnvs())
  await using ql = await open({ dataDir, bootstrap: true, threads: 'inline' })
  await ql.db.execute('create table t as select 42 v')
  const { addresses } = ql.node
  const run = async (command: Command, ...args: string[]): Promise<string> => {
    const lines: string[] = []
    const io = {
      out: (line: string) => void lines.push(line),
      err: () => undefined,
      signal: new AbortController().signal,
    }
    await command.run({ ...parse(command, ['--connect', addresses[0]!, ...args]), io })
    return lines.join('\n')
  }
  vi.stubEnv('QUORUMLITE_SECRET_FILE', join(dataDir, 'cluster.secret'))
  const file = join(dataDir, 'app.token')

  await run(principalsCommand, 'grant', 'app', 'read', 'main')
  expect(await run(principalsCommand)).toMatch(/app +read +main/)
  const created = await run(
    tokensCommand,
    'create',
    'app',
    '--expires',
    '90d',
    '-o',
    file,
    '--json',
  )
  expect(created).not.toContain('qlt_')
  const { id } = JSON.parse(created) as { id: string }
  await expect(run(tokensCommand, 'create', 'app', '-o', file)).rejects.toThrow('exists already')
  expect(JSON.parse(await run(tokensCommand, '--json'))).toMatchObject({
    tokens: [{ id, expiresAt: expect.any(String) as string }],
  })
  expect(await run(sqlCommand, '--token', file, 'select v from t')).toContain('42')

  await using db = await connect({ addresses, token: { file } })
  await run(tokensCommand, 'create', 'app', '-o', `${file}.new`)
  await rename(`${file}.new`, file)
  await run(tokensCommand, 'revoke', id)
  expect(await db.query('select v from t')).toHaveLength(1)

  const token = await run(tokensCommand, 'create', 'app')
  await expect(run(sqlCommand, '--token', token, 'select 1')).rejects.toThrow(
    /^the token was given instead of the name of its file$/,
  )
  vi.stubEnv('QUORUMLITE_TOKEN', token)
  await expect(run(sqlCommand, 'delete from t')).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
  })
  await ql.cluster.access.removePrincipal('app')
  await expect(db.query('select 1')).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
})

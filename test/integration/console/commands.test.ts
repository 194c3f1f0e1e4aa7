// `quorumlite dev` and `quorumlite demo --console`, as processes.
//
// @module-tag posix

import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { expect, onTestFinished, test } from 'vitest'
import type { Resources } from '../../../packages/extensions/console/src/api/types.ts'
import { directoryForTest } from '../../support/directories.ts'

/** Resolves when the command has printed its link. */
async function start(cwd: string, ...args: string[]) {
  const env = { ...process.env, TMPDIR: cwd }
  const options = { cwd, env, output: 'inherit-stderr', killSignal: 'SIGINT' } as const
  const child = Subprocess.node([MAIN, ...args], options)
  const stop = (): Promise<unknown> => child.stop('SIGINT')
  onTestFinished(() => child.kill())
  for (;;) {
    const line = await child.nextLine()
    const [, url, token] = /(http:[^"]*)\/console\/#token=([\w-]+)/.exec(line) ?? []
    if (!url || !token) continue
    const get = async <Path extends keyof Resources>(path: Path): Promise<Resources[Path]> => {
      const response = await fetch(`${url}/api/${path}`, {
        headers: { authorization: `Bearer ${token}` },
      })
      return (await response.json()) as Resources[Path]
    }
    const archived = async () => (await get('archive')).databases.map(({ name }) => name)
    return { line, url, token, get, archived, stop }
  }
}

test('dev keeps its data and its token, until that is revoked', async () => {
  const project = directoryForTest()
  const dev = async () => {
    const command = await start(project, 'dev', '--port', '0', '--http-port', '0', '--json')
    const { address, tokenFile } = JSON.parse(command.line) as {
      address: string
      tokenFile: string
    }
    return {
      ...command,
      client: await connect({ addresses: [address], token: { file: tokenFile } }),
    }
  }
  const first = await dev()
  await first.client.execute("create table note as select 'kept' as text")
  await expect.poll(first.archived).toEqual(['main'])
  const page = await fetch(first.url)
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'")
  expect(readFileSync(join(project, '.quorumlite/.gitignore'), 'utf8')).toBe('*\n')
  expect(statSync(join(project, '.quorumlite/dev.token')).mode & 0o077).toBe(0)
  await first.client.close()
  expect(await first.stop()).toBe(0)

  const second = await dev()
  expect(second.token).toBe(first.token)
  expect(await second.client.query('select * from note')).toEqual([{ text: 'kept' }])
  // The revocation closes the connection before its answer.
  void clusterOf(second.client)
    .access.removePrincipal('dev')
    .catch(() => undefined)
  await expect.poll(() => second.get('me')).toMatchObject({ code: 'AUTHENTICATION_FAILED' })
  await second.client.close()
  await second.stop()

  const third = await dev()
  expect(await third.get('me')).toMatchObject({ name: 'dev', hasArchive: true })
  await third.client.close()
})

test('demo --console runs three nodes under load, and leaves nothing behind', async () => {
  const directory = directoryForTest()
  const demo = await start(directory, 'demo', '--console')
  const writes = async () =>
    Math.max(...(await demo.get('cluster/figures')).nodes.map((it) => it.writesPerSecond ?? 0))
  await expect.poll(writes).toBeGreaterThan(0)
  await expect.poll(demo.archived).toContain('shop')
  expect((await demo.get('cluster')).members).toHaveLength(3)
  expect(await demo.stop()).toBe(0)
  // Node's compile cache outlives the demo.
  expect(readdirSync(directory).filter((it) => !it.includes('compile-cache'))).toEqual([])
})

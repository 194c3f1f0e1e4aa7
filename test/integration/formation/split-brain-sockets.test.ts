// libp2p reports a copy of a node as the node itself, so these cases need real sockets.

import { once } from 'node:events'
import { cp } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { setDataAside } from '@quorumlite/node'
import { freeAddresses, generateSecret, open } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

const portOf = (address: string): number => Number(address.split(':')[1])

test('a node tells itself behind a proxy from its copy, which can then rejoin', async () => {
  const directory = directoryForTest()
  const [own, proxied, other] = (await freeAddresses(3)) as [string, string, string]
  const proxy = createServer((socket) => {
    pipeline(socket, connect(portOf(own), '127.0.0.1'), socket, () => undefined)
  })
  onTestFinished(() => void proxy.close())
  await once(proxy.listen(portOf(proxied), '127.0.0.1'), 'listening')
  const common = { peers: [proxied, other], secret: generateSecret() }
  const original = { ...common, dataDir: join(directory, 'original'), listen: [own] }
  const copy = { ...common, dataDir: join(directory, 'copy'), listen: [other] }
  await (await open({ dataDir: original.dataDir, bootstrap: true })).close()
  await cp(original.dataDir, copy.dataDir, { recursive: true })

  await using ql = await open(original)
  await ql.db.execute('create table t (v)')

  const stop = new AbortController()
  const onWaiting = (reason: string): void => {
    if (reason.includes('split brain')) stop.abort()
  }
  await expect(open({ ...copy, onWaiting, signal: stop.signal })).rejects.toThrow('a copy')

  await setDataAside(copy.dataDir)
  await using joined = await open(copy)
  await joined.db.execute('insert into t values (1)')
  expect(await ql.db.query('select v from t')).toEqual([{ v: 1 }])
})

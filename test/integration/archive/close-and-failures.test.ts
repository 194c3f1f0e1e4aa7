// What a node with the option `archive` reports when its store fails, and what close() leaves in it.
// start-and-stop.test.ts has the longer cases.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { insert, problemsOf, Service } from './archived-service.ts'

test('close() archives all writes, and an empty directory does not bootstrap another cluster', async () => {
  const service = new Service()
  // With this interval, only close() can archive the second write.
  const ql = await service.start({ everyMs: 3_600_000 }, { threads: 'inline' })
  await insert(ql, 1)
  await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
  await insert(ql, 2)
  expect(await ql.close()).toEqual({})
  expect(await service.restored()).toEqual([1, 2])

  service.loseDisk()
  await expect(service.start({}, { threads: 'inline' })).rejects.toMatchObject({
    code: 'ARCHIVE_IN_USE',
  })
})

test('close() reports the writes that a failing store lacks', async () => {
  const service = new Service()
  const s3 = await service.useS3()
  const ql = await service.start({ closeTimeoutMs: 500 }, { threads: 'inline' })
  await insert(ql, 1)
  await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
  s3.fault = () => '500'
  await insert(ql, 2)
  const { archiveError } = await ql.close()
  expect(archiveError).toMatchObject({ code: 'ARCHIVE_INCOMPLETE' })
  expect(JSON.stringify(service.events)).toContain(archiveError!.hint)
})

test('wrong credentials are reported without themselves, and the node serves', async () => {
  const keys: string[] = []
  const store = createServer((request, response) => {
    keys.push(/Credential=(\w+)/.exec(request.headers.authorization ?? '')?.[1] ?? '')
    // As S3 does, the answer repeats the key.
    const error = `<Code>InvalidAccessKeyId</Code><AWSAccessKeyId>${keys.at(-1)}</AWSAccessKeyId>`
    request.resume().on('end', () => response.writeHead(403).end(`<Error>${error}</Error>`))
  })
  await new Promise<void>((resolve) => store.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void store.close())
  const url = `s3://bucket/path?endpoint=http://127.0.0.1:${(store.address() as AddressInfo).port}`
  const credentials = async () => ({
    accessKeyId: 'hiddenId',
    secretAccessKey: 'hiddenKey',
    sessionToken: 'hiddenToken',
  })
  const service = new Service()
  const { events } = service
  await using ql = await service.start({
    url,
    credentials,
    closeTimeoutMs: 500,
    ifUnavailable: 'start',
  })
  await ql.db.execute('create table t (a)')
  await expect.poll(() => problemsOf(ql)).toMatch(/cannot write to the archive.*ARCHIVE_REFUSED/)
  await expect
    .poll(() => events)
    .toContainEqual({
      kind: 'archiveFailed',
      message: expect.stringContaining('InvalidAccessKeyId'),
    })
  expect(new Set(keys)).toEqual(new Set(['hiddenId']))
  const metrics = await ql.metrics('prometheus')
  expect(metrics).toContain('quorumlite_archive_failing 1')
  expect(JSON.stringify([events, metrics, await ql.cluster.status()])).not.toContain('hidden')
})

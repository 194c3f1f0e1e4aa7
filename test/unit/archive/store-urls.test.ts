import { resolve } from 'node:path'
import { checkArchiveOptions } from '@quorumlite/archive'
import { expect, test } from 'vitest'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { locate } from '../../../packages/extensions/archive/src/stores/store-location.ts'

test.each([
  ['s3://b/a#x?endpoint=http://h', /'#'/],
  ['s3://b/a?endpoint=http://h#', /'#'/],
  ['s3://b/a?endpoint=http://h&endpoint=http://i', /repeat the endpoint parameter/],
  ['s3://b/a?endpoint=', /a value for the endpoint parameter/],
  ['s3://b/a?region', /a value for the region parameter/],
  ['s3://b/a?', /a parameter after each/],
  ['s3://b/a?Endpoint=http://h', /only these parameters/],
  ['s3://b/a&endpoint=http://h', /'\?' before its first parameter/],
  ['s3://b/a%3Fendpoint=http://h', /'\?' before its first parameter/],
  ['s3://b/a?endpoint=http://h?region=eu', /an endpoint of the form/],
  ['s3://b/a?endpoint=http://h/%23x', /an endpoint of the form/],
  ['s3://b/a?endpoint=http:/h', /an endpoint of the form/],
  ['s3://b/a?endpoint=ftp://h', /an endpoint of the form/],
  ['s3://b/a?region=eu?endpoint=h', /a valid region/],
  ['s3://b/a?forcePathStyle=no', /true or false/],
  ['s3://b/a?forcePathStyle=false&endpoint=http://127.0.0.1:9000', /not an IP address/],
  ['s3://localhost:9000/b/a', /without a port/],
  ['s3://b/a/../c', /'\.\.'/],
  ['s3://b/a/%2e/c', /'\.\.'/],
  ['s3://b/100%', /%25/],
  ['s3://b/a\n', /line break/],
  [' s3://b/a', /space/],
  ['s3:/b/a', /must be s3:/],
  ['s3:b/a', /must be s3:/],
  ['s3:///a', /must be s3:/],
  ['s3//b/a', /mistyped/],
  ['"s3://b/a"', /quotes/],
  ['b/a?endpoint=h', /mistyped/],
  ['~/backups', /'~'/],
  ['file:///a?region=eu', /must not have query parameters/],
  ['file:a#b', /'#'/],
  ['file://', /must be s3:/],
])('the URL %j is refused', (url, message) => {
  expect(() => checkArchiveOptions({ url })).toThrow(message)
})

test.each([
  ['backups/#1?', 'backups/#1?'],
  ['file:backups', 'backups'],
])('%j is the directory %j', (url, path) => {
  expect(locate(url)).toEqual({ path: resolve(path) })
})

test('a file URL has an encoded path, and no host', { tags: ['posix'] }, () => {
  expect(locate('file:///a%23b c')).toEqual({ path: '/a#b c' })
  expect(locate('file://host/a')).toMatch(/must be s3:/)
})

test('the URL that a store shows leads to the same place', () => {
  const url = 's3://b//a%23%2541%3F +ä/?endpoint=http://[::1]:9000/s3&forcePathStyle=true'
  const shown = openStore(url, {}, new AbortController().signal).urlOf('')
  expect(locate(url)).toMatchObject({ prefix: 'a#%41? +ä/' })
  expect(locate(shown)).toEqual(locate(url))
})

import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { read } from '../../architecture/sources.ts'
import { SMOKE_TESTS } from '../../integration/bench/smoke-tests.ts'

const SUITES = readdirSync(new URL('../../../bench/src/suites', import.meta.url))
  .flatMap((file) => /^(.+)\.ts$/.exec(file)?.[1] ?? [])
  .toSorted()

test('every suite has a smoke test', () => {
  expect(Object.keys(SMOKE_TESTS).toSorted()).toEqual(SUITES)
})

test('the README lists every suite', () => {
  const section = /^## Suites$.*?^## /ms.exec(read('bench/README.md'))![0]
  const listed = [...section.matchAll(/^\| \[?`([\w-]+)`/gm)].map(([, name]) => name!)
  expect(listed.toSorted()).toEqual(SUITES)
})

import { expect, test } from 'vitest'
import { read } from '../architecture/sources.ts'
import { ERROR_CODES } from '../../packages/wire/src/error-codes.ts'

const INTRODUCTION = `<!-- Generated from packages/wire/src/error-codes.ts: npx vitest run test/docs/errors.test.ts -u -->

# Error codes

An operation that is refused or fails throws a \`QuorumliteError\`. Its \`code\` never changes its meaning; its \`message\` may change.

\`retryable\` says that the same call may succeed later, or at another node. \`hint\` says what a person can do. The table has the defaults of both: a single
error may be more specific. [guarantees.md](../explanations/guarantees.md#exactly-once) explains how to find out whether a failed write took effect.

A device that works offline has [codes of its own](sync.md#errors).

| code | retryable | hint |
|---|---|---|
`

test('docs/reference/errors.md lists every error code', async () => {
  const rows = Object.entries(ERROR_CODES)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(
      ([code, { retryable, hint }]) => `| \`${code}\` | ${retryable ? 'yes' : 'no'} | ${hint} |\n`,
    )
  await expect(INTRODUCTION + rows.join('')).toMatchFileSnapshot('../../docs/reference/errors.md')
})

test('docs/reference/sync.md explains every code of a device', () => {
  const [, type = ''] = /type SyncErrorCode =([^]*?)\n\n/.exec(
    read('packages/sync/src/api/sync-error.ts'),
  )!
  const codes = [...type.matchAll(/'(\w+)'/g)].map(([, code]) => code!)
  const page = read('docs/reference/sync.md')
  expect(codes.length).toBeGreaterThan(20)
  expect(codes.filter((it) => !new RegExp(`\`(CONSTRAINT_)?${it}\``).test(page))).toEqual([])
})

import { expect, test } from 'vitest'
import { read } from '../architecture/sources.ts'
import { ERROR_CODES, type ErrorCode } from '../../packages/core/wire/src/error-codes.ts'

const INTRODUCTION = `<!-- Generated from packages/core/wire/src/error-codes.ts: npx vitest run test/docs/errors.test.ts -u -->

# Error codes

An operation that is refused or fails throws a \`QuorumliteError\`. Its \`code\` never changes its meaning; its \`message\` may change.

\`retryable\` says that the same call may succeed later, or at another node. \`hint\` says what a person can do. The table has the defaults of both: a single
error may be more specific. [guarantees.md](../explanations/guarantees.md#exactly-once) explains how to find out whether a failed write took effect.

A device that works offline has [codes of its own](sync.md#errors).

## What a service has to handle

The driver follows the leader and repeats calls by itself, so most services need only these. Log any other error with its \`message\` and \`hint\`, and fail the request.

| code | what has happened | what to do |
|---|---|---|
| \`CONSTRAINT_UNIQUE\`, and the other [constraints](#constraints-named-as-sqlites-extended-result-codes) | The data violates the schema. The statement has changed nothing. | Tell your user, as with any database. \`details\` names the table and the columns. |
| \`TRANSACTION_LOST\`, \`TRANSACTION_CONFLICT\` | Another transaction has changed what yours had read, usually during a failover. Nothing of it was committed. | Run the transaction again. \`transaction()\` does so after a conflict, and with its option \`retries\` after a failover. |
| \`NOT_EXECUTED\`, and any other error with \`retryable\` | The cluster was busy or without a leader for the whole time limit. The call had no effect. | Answer with status 503, or try again later. |
| \`OUTCOME_UNKNOWN\` | The cluster stopped answering while a write was under way. It may be committed. | Do not repeat it blindly: [ask for its outcome](../explanations/guarantees.md#exactly-once). |
| \`RESULT_NOT_KEPT\` | A write is committed, but a failover has lost its large result. | Do not repeat it. Read the rows with a query. |
| \`DATABASE_NOT_FOUND\`, \`DATABASE_EXISTS\` | With a database for each tenant: the name is unknown, or taken. | Create the database, or choose another name. |
`

/** The sections of error-codes.ts: the comment above each, and its codes. */
function readSections(): [title: string, codes: ErrorCode[]][] {
  const [, ...sections] = read('packages/core/wire/src/error-codes.ts').split(/^ {2}\/\/ /m)
  return sections.map((text) => [
    text.slice(0, text.indexOf('.\n')),
    [...text.matchAll(/^ {2}([A-Z_]+): /gm)].map(([, code]) => code as ErrorCode),
  ])
}

test('docs/reference/errors.md lists every error code', async () => {
  const sections = readSections()
  expect(sections.flatMap(([, codes]) => codes)).toEqual(Object.keys(ERROR_CODES))
  const tables = sections.map(([title, codes]) => {
    const rows = codes.map((code) => {
      const { retryable, hint } = ERROR_CODES[code]
      return `| \`${code}\` | ${retryable ? 'yes' : 'no'} | ${hint} |\n`
    })
    return `\n## ${title}\n\n| code | retryable | hint |\n|---|---|---|\n${rows.join('')}`
  })
  await expect(INTRODUCTION + tables.join('')).toMatchFileSnapshot('../../docs/reference/errors.md')
})

test('docs/reference/sync.md explains every code of a device', () => {
  const [, type = ''] = /type SyncErrorCode =([^]*?)\n\n/.exec(
    read('packages/extensions/sync/src/api/sync-error.ts'),
  )!
  const codes = [...type.matchAll(/'(\w+)'/g)].map(([, code]) => code!)
  const page = read('docs/reference/sync.md')
  expect(codes.length).toBeGreaterThan(20)
  expect(codes.filter((it) => !new RegExp(`\`(CONSTRAINT_)?${it}\``).test(page))).toEqual([])
})

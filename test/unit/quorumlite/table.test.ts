import { expect, it } from 'vitest'
import { table } from '../../../packages/quorumlite/src/cli/output.ts'

it('a table can have more rows than a function can have arguments', () => {
  const rows = Array.from({ length: 300_000 }, (_, i) => [i])
  expect(table(['n'], rows).length).toBeGreaterThan(300_000 * 7)
})

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { expect, test } from 'vitest'
import { Journal } from '../../soak/journal.ts'
import { judge } from '../../soak/verdict.ts'

test.each([
  { run: 'complete', checked: 5, text: 'Passed', exitCode: 0 },
  { run: 'empty', checked: 0, text: 'FAILED', exitCode: 1 },
  { run: 'wrong', checked: 5, text: 'FAILED', exitCode: 1 },
  { run: 'interrupted', checked: 5, text: 'Interrupted', exitCode: 130 },
  { run: 'empty and interrupted', checked: 0, text: 'Interrupted', exitCode: 130 },
  { run: 'wrong and interrupted', checked: 5, text: 'FAILED', exitCode: 1 },
])('a run that is $run ends as $text', async ({ run, checked, text, exitCode }) => {
  using directory = temporaryDirectory()
  const journal = new Journal(directory.location)
  journal.count('transactions checked', checked)
  if (run.includes('wrong')) journal.violate('a write was lost')
  expect(judge(journal, run.includes('interrupted'))).toEqual({
    text: expect.stringContaining(text),
    exitCode,
  })
  expect(journal.violations).toHaveLength(text === 'FAILED' ? 1 : 0)
})

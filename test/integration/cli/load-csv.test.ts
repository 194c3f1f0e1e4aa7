// @module-tag linux

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { MAIN } from '@quorumlite/harness/command-line'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForSuite } from '../../support/directories.ts'

const directory = directoryForSuite('load-csv')

async function shell(line: string): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const define = `quorumlite() { "${process.execPath}" "${MAIN}" "$@"; }`
  await using bash = new Subprocess(['bash', '-c', `${define}; ${line}`], { cwd: directory })
  return { code: await bash.closed, stdout: bash.stdout, stderr: bash.stderr }
}

test('a dry run shows the columns, and a command that loads the file when it is pasted', async () => {
  await using ql = await open({ dataDir: join(directory, 'node'), bootstrap: true })
  const name = "-it's $(exit 1) `x` = \x1b!"
  const file = `day;${name};sum\n05/01/27;3.9;1,50\n06/01/27;3.10;--\n07/01/27;4.1;2,00\nThe end\n`
  writeFileSync(join(directory, 'my $file.csv'), file)
  const dry = await shell("quorumlite load 'my $file.csv' --db main --table t -d node --dry-run")
  expect(dry.code).toBe(2)
  expect(dry.stdout).toMatch(/3 rows\n +day +DATE +05\/01\/27 → '2027-01-05'/)
  expect(dry.stderr.match(/line \d of my/g)).toHaveLength(4)
  expect(dry.stdout + dry.stderr).not.toContain('\x1b')
  expect(await ql.db.query("select 1 from sqlite_schema where name = 't'")).toEqual([])
  const command = dry.stderr.trim().split('\n').at(-1)!.replace(' --dry-run', '')
  expect(await shell(command)).toMatchObject({ code: 0, stderr: '' })
  expect((await ql.db.query('select * from t'))[1]).toEqual({
    day: '2027-01-06',
    [name]: '3.10',
    sum: null,
  })
})

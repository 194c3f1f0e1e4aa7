// Opens the indexes of indexed-expressions.mjs, which an earlier release has filled with the results
// of its own SQLite.

import { join } from 'node:path'
import { open } from 'quorumlite'
import { expect, test } from 'vitest'
import { Scratch } from '../support/node-directory.ts'
import { RELEASES, unpack } from './recordings.ts'

test.each(RELEASES.slice(RELEASES.indexOf('0.8')))(
  'SQLite computes what release %s has stored in its indexes',
  async (release) => {
    await using scratch = await Scratch.create('upgrades')
    unpack(release, 'expressions', scratch.path)
    await using node = await open({
      dataDir: join(scratch.path, 'node-0'),
      secret: { file: join(scratch.path, 'cluster.secret') },
      listen: ['127.0.0.1:0'],
      threads: 'inline',
    })
    const { db } = node
    expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
    const tables = await db.query<{ name: string }>(
      "select name from sqlite_schema where type = 'table'",
    )
    expect(tables.length).toBeGreaterThan(100)
    // With a WHERE clause, SQLite has to find each index entry.
    const deleted = await db.batch(tables.map(({ name }) => `delete from ${name} where rowid > 0`))
    expect(tables.filter((_, i) => deleted[i]!.changes === 0)).toEqual([])
    expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  },
)

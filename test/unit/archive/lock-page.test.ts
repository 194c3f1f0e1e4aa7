// Only the pages around 1 GiB. Whole databases of that size are in .ci/nightly and in the benchmark.

import { randomBytes } from 'node:crypto'
import type { PageBatch, StoredDatabase } from '@quorumlite/client'
import { systemClock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { decodeLtx } from '../../../packages/extensions/archive/src/ltx/ltx-decoder.ts'
import { LOCK_PAGE } from '../../../packages/extensions/archive/src/ltx/ltx-format.ts'
import { hashPage } from '../../../packages/extensions/archive/src/ltx/page-hash.ts'
import type { Base } from '../../../packages/extensions/archive/src/objects/catalog.ts'
import { Layout } from '../../../packages/extensions/archive/src/objects/object-layout.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { collect } from '../../../packages/extensions/archive/src/waiting.ts'
import { LtxUpload } from '../../../packages/extensions/archive/src/write/ltx-upload.ts'
import type { TimelineContext } from '../../../packages/extensions/archive/src/write/timeline-context.ts'
import { directoryForTest } from '../../support/directories.ts'

test('the lock page is left out of LTX files, and the catalog keeps what it has', async () => {
  const directory = directoryForTest('lock-page')
  const layout = new Layout(openStore(directory, {}, new AbortController().signal), 'a-b')
  const context = {
    layout,
    clock: systemClock,
    written: { objects: 0, bytes: 0 },
  } as TimelineContext
  let base = { sequence: 0, snapshotTxid: 1, increments: 0, incrementBytes: 0 } as Base
  const write = async (
    numbers: number[],
    holes: PageBatch['holes'],
    data = randomBytes(4096),
  ): Promise<number[]> => {
    const database = {
      id: 1,
      name: 'a',
      sequence: base.sequence + 1,
      pageCount: LOCK_PAGE + 1,
    } as StoredDatabase
    const pages = []
    for (const pgno of numbers) {
      const hash = new Uint8Array(BigUint64Array.of(await hashPage(pgno, data)).buffer)
      pages.push({ pgno, data, hash })
    }
    const upload = new LtxUpload(context, database, base, 1e12, false)
    const { stored } = await upload.start(
      { database, pages, holes, last: true },
      undefined as never,
    )
    base = { ...base, ...(await stored) }
    const file = (await layout.listLtx(database)).at(-1)!
    return (await collect(decodeLtx(file, 1, layout.store.read(file.key))))
      .flat()
      .map(({ pgno }) => pgno)
  }
  const content = randomBytes(4096)
  expect(await write([LOCK_PAGE, LOCK_PAGE + 1], [], content)).toEqual([LOCK_PAGE + 1])
  await write([1], [])
  expect(base.lockPage).toBe(content.toString('base64'))
  expect(await write([1], [{ pgno: LOCK_PAGE - 1, count: 2 }])).toEqual([1, LOCK_PAGE - 1])
  expect(base).toMatchObject({ lockPage: undefined, holes: [[LOCK_PAGE - 1, 2]] })
})

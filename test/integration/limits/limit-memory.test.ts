// @module-tag linux
// A request that exceeds a size limit many times over takes at most four times that limit on the node.

import { readFileSync, writeFileSync } from 'node:fs'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { expect, test } from 'vitest'

const MIB = 1024 * 1024
const GIGABYTE = `with recursive c(i) as (select 1 union all select i + 1 from c limit 250000)
  select i, zeroblob(4000) || i as v from c`
const UNLIMITED = { rowsBytesMax: 1024 * MIB }

test.each([
  ['resultBytesMax', 32, (db) => db.execute(GIGABYTE, [], UNLIMITED)],
  [
    'temporaryBytesMax',
    32,
    (db) => db.transaction((tx) => tx.execute(`create temp table x as ${GIGABYTE}`)),
  ],
  ['readerMemoryBytesMax', 64, (db) => db.query(`${GIGABYTE} order by -i`)],
  [
    'importBytesMax',
    16,
    (db) => db.execute('select ?, ?', Array(2).fill(new Uint8Array(40 * MIB))),
  ],
])('%s of %i MiB', async (limit, mib, exceed) => {
  await using cluster = await ProcessCluster.start(1, () => ({
    args: [`experimental.${limit}=${mib * MIB}`, 'statementTimeLimitMs=60000'].flatMap((each) => [
      '--limit',
      each,
    ]),
  }))
  const db = await cluster.connect()
  const proc = `/proc/${cluster.nodes[0].ready.pid}`
  const peakMib = () => /VmHWM:\s+(\d+)/.exec(readFileSync(`${proc}/status`, 'utf8'))[1] / 1024
  await db.execute('create table t(v)')
  writeFileSync(`${proc}/clear_refs`, '5')
  const beforeMib = peakMib()
  const { message, hint } = await exceed(db).catch((error) => error)
  expect(`${message} ${hint}`).toContain(`limit experimental.${limit}`)
  expect(peakMib() - beforeMib).toBeLessThan(4 * mib)
})

// Vector search on an embedded node, beside the scan of native libSQL over the same vectors.

import { join } from 'node:path'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSeededRandom } from '@quorumlite/runtime'
import { open } from 'quorumlite'
import { Latencies } from '../load/latencies.ts'
import { LIBSQL_PACKAGE, openLibsql } from '../peers/native-sqlite.ts'
import {
  interleaved,
  scaleSize,
  type Measurement,
  type Result,
  type Suite,
  type SuiteOptions,
} from '../suite.ts'

const DIMENSIONS = 768
const SIZES = [1_000, 10_000, 100_000]
const ROWS_PER_INSERT = 1_000
const TABLE = `CREATE TABLE doc (id INTEGER PRIMARY KEY, embedding F32_BLOB(${DIMENSIONS}))`
const INSERT = 'INSERT INTO doc (embedding) VALUES (?)'
const SCAN = 'SELECT id FROM doc ORDER BY vector_distance_cos(embedding, ?) LIMIT 10'
const TOP_K = "SELECT id FROM vector_top_k('doc_idx', ?, 10)"

/** Returns the rows of the ten nearest vectors. */
type Search = (vector: Uint8Array) => readonly unknown[] | Promise<readonly unknown[]>

export const vectors: Suite = {
  name: 'vectors',
  summary: `top-10 search over 1,000 to 100,000 vectors with ${DIMENSIONS} dimensions, vs. a native libSQL scan`,
  defaults: { seconds: 3, warmUpSeconds: 1 },
  async run(options) {
    options.addVersion('libSQL', LIBSQL_PACKAGE)
    const results: Result[] = []
    for (const size of SIZES)
      results.push(...(await measureSize(options, scaleSize(size, options))))
    return results
  },
}

async function measureSize(options: SuiteOptions, size: number): Promise<Result[]> {
  const nameOf = (what: string): string => `${size} vectors: ${what}`
  const names = [
    'libSQL in memory, ORDER BY',
    'query, ORDER BY',
    'query, vector_top_k',
    'db.local, vector_top_k',
  ].map(nameOf)
  if (!names.some(options.selects)) return []
  const random = createSeededRandom(size)
  const draw = (): Buffer =>
    Buffer.from(Float32Array.from({ length: DIMENSIONS }, () => random.next() - 0.5).buffer)

  const native = await openLibsql(options.progress)
  await using ql = await open({
    dataDir: join(makeDirectory('vectors'), 'data'),
    bootstrap: true,
    local: { timeLimitMs: 60_000 },
  })
  native.exec(TABLE)
  await ql.db.execute(`${TABLE}; CREATE INDEX doc_idx ON doc (libsql_vector_idx(embedding))`)
  options.progress(nameOf('inserting'))
  const insert = native.prepare(INSERT)
  for (let done = 0; done < size; done += ROWS_PER_INSERT) {
    const rows = Array.from({ length: Math.min(ROWS_PER_INSERT, size - done) }, () => [draw()])
    for (const row of rows) insert.run(row)
    await ql.db.executeMany(INSERT, rows)
  }

  const scan = native.prepare(SCAN)
  const searches: Search[] = [
    (vector) => scan.all([vector]),
    (vector) => ql.db.query(SCAN, [vector]),
    (vector) => ql.db.query(TOP_K, [vector]),
    (vector) => ql.db.local.query(TOP_K, [vector]),
  ]
  const vector = draw()
  const answers = new Set<string>()
  for (const search of searches) answers.add(JSON.stringify(await search(vector)))
  if (answers.size > 1) throw new Error(`the searches disagree: ${[...answers].join(', ')}`)

  const results = await interleaved(
    options,
    searches.map((search, i) => timed(options, names[i]!, () => search(vector))),
  )
  native.close()
  const reference = results.find(({ name }) => name === names[0])?.opsPerSecond
  if (reference === undefined) return results
  return results.map((result) => ({
    ...result,
    extra: { ratioToLibsql: result.opsPerSecond! / reference },
  }))
}

function timed(
  { seconds, warmUpSeconds }: SuiteOptions,
  label: string,
  search: () => unknown,
): Measurement {
  const runFor = async (durationSeconds: number): Promise<Result> => {
    const latencies = new Latencies()
    const beganMs = performance.now()
    let count = 0
    do {
      const callBeganMs = performance.now()
      await search()
      latencies.add(performance.now() - callBeganMs)
      count++
    } while (performance.now() - beganMs < durationSeconds * 1000)
    const { p50Ms, p99Ms } = latencies.summary()
    return {
      name: label,
      opsPerSecond: (count * 1000) / (performance.now() - beganMs),
      p50Ms,
      p99Ms,
    }
  }
  return { label, once: () => runFor(warmUpSeconds).then(() => runFor(seconds)) }
}
